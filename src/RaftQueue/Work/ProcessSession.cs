using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace RaftQueue.Work;

/// <summary>
/// Controls a command that <c>setsid</c> has made a session leader, together with all its descendants. A process stays in the
/// session even if its parent exits or it creates its own process group, as <c>timeout</c> does.
/// </summary>
[SupportedOSPlatform("linux")]
internal static partial class ProcessSession
{
    private const int SigKill = 9;
    private const int SigTerm = 15;
    private const int NotFound = 2;
    private const int NotAllowed = 13;
    private const int MayExecute = 1;

    private static readonly TimeSpan KillAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan GiveUpAfter = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns the start info for running a command as a session leader.</summary>
    /// <exception cref="Win32Exception">The command cannot be started.</exception>
    public static ProcessStartInfo Begin(string file)
    {
        _ = Find(file, "");
        return new ProcessStartInfo(FindSetsid(), ["--", file]);
    }

    /// <summary>
    /// Sends SIGTERM to all processes in the session, and kills those that are still running after two seconds.
    /// </summary>
    /// <param name="leader">The id of the process that was started through <c>setsid</c>.</param>
    public static async Task TerminateAsync(int leader)
    {
        long begin = Environment.TickCount64;
        foreach (int process in Members(leader))
            _ = Kill(process, SigTerm);
        while (Members(leader) is { Count: > 0 } left)
        {
            long passed = Environment.TickCount64 - begin;
            if (passed >= GiveUpAfter.TotalMilliseconds)
            {
                // The remaining processes belong to another user or are stuck in the kernel.
                await Console.Error.WriteLineAsync(
                    $"raftqueue: could not terminate these processes of a command: {string.Join(' ', left)}"
                );
                return;
            }

            if (passed >= KillAfter.TotalMilliseconds)
                left.ForEach(process => _ = Kill(process, SigKill));
            await Task.Delay(PollInterval);
        }
    }

    private static string FindSetsid() => Find("setsid", " (from util-linux), which 'raftqueue work' uses to run commands,");

    /// <summary>
    /// Locates a program in the same directories that <c>setsid</c> searches. This is checked in advance because an error from
    /// <c>setsid</c> cannot be distinguished from a failure of the command itself.
    /// </summary>
    /// <exception cref="Win32Exception">No executable file was found.</exception>
    private static string Find(string file, string remark)
    {
        bool isPath = file.Contains('/');
        string[] directories = isPath ? [""] : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        string[] found = [.. directories.Select(directory => Path.Combine(directory, file)).Where(File.Exists)];
        if (found.FirstOrDefault(path => Access(path, MayExecute) == 0) is { } program)
            return program;
        throw found.Length > 0
            ? new Win32Exception(NotAllowed, $"{file}{remark} is not executable")
            : new Win32Exception(NotFound, $"{file}{remark} was not found{(isPath ? "" : " in PATH")}");
    }

    private static List<int> Members(int leader)
    {
        var members = new List<int>();
        foreach (string directory in Directory.EnumerateDirectories("/proc"))
        {
            if (
                !int.TryParse(
                    Path.GetFileName(directory.AsSpan()),
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out int process
                )
            )
                continue;
            string stat;
            try
            {
                stat = File.ReadAllText(Path.Combine(directory, "stat"));
            }
            catch (IOException)
            {
                continue; // The process has exited.
            }

            // The format is PID (NAME) STATE PARENT GROUP SESSION …, and the name may contain any character. The leader is also
            // matched by id, because `setsid` may not have created the session yet.
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ', 5);
            bool hasExited = fields[0] is "Z" or "X";
            if (!hasExited && (process == leader || fields[3] == leader.ToString(CultureInfo.InvariantCulture)))
                members.Add(process);
        }

        return members;
    }

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);
}
