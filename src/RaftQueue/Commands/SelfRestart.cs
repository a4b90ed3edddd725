using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Commands;

/// <summary>
/// Replaces this process with a new instance of the same program (execve). Only the process id, arguments, environment and
/// standard streams are preserved. A node uses this when its in-memory state is unusable but a restart will repair the data on
/// disk, so that it does not depend on an external supervisor.
/// </summary>
internal static unsafe partial class SelfRestart
{
    /// <summary>The environment variable that passes the time of the restart to the new process, in Unix seconds.</summary>
    private const string Variable = "RAFTQUEUE_RESTARTED";

    /// <summary>
    /// The minimum time between restarts. If a node fails again sooner, restarting does not help and an operator has to
    /// investigate.
    /// </summary>
    private const long MinIntervalSeconds = 60;

    /// <summary>
    /// Restarts the process. Returns only if that is not possible: on a platform other than Linux, too soon after the last
    /// restart, or if the call fails.
    /// </summary>
    public static void Try()
    {
        if (!Platform.IsLinux)
            return;
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        bool hasRestarted = long.TryParse(
            Environment.GetEnvironmentVariable(Variable),
            CultureInfo.InvariantCulture,
            out long last
        );
        if (hasRestarted && now - last < MinIntervalSeconds)
            return;
        string program = File.ResolveLinkTarget("/proc/self/exe", returnFinalTarget: true)!.FullName;
        string[] arguments = Encoding.UTF8.GetString(File.ReadAllBytes("/proc/self/cmdline")).Split('\0')[..^1];
        Environment.SetEnvironmentVariable(Variable, now.ToString(CultureInfo.InvariantCulture));
        var variables = new List<string>();
        foreach (System.Collections.DictionaryEntry each in Environment.GetEnvironmentVariables())
            variables.Add($"{each.Key}={each.Value}");
        Console.Out.Flush();
        Execute(program, NativeList(arguments), NativeList(variables));
        Console.Error.WriteLine($"raftqueue: cannot restart {program}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    /// <summary>
    /// Builds a null-terminated array for execve. It is never freed, because the process is about to be replaced.
    /// </summary>
    private static byte** NativeList(IReadOnlyCollection<string> values)
    {
        byte** list = (byte**)NativeMemory.AllocZeroed((nuint)values.Count + 1, (nuint)sizeof(byte*));
        int at = 0;
        foreach (string value in values)
            list[at++] = (byte*)Marshal.StringToCoTaskMemUTF8(value);
        return list;
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "execve", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string program, byte** arguments, byte** variables);
}
