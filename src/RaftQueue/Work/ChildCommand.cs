using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using RaftQueue.Client;
using RaftQueue.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Work;

/// <summary>
/// Runs a command on a job: a string payload goes to its standard input as plain text, other JSON as JSON, bytes as they are, and
/// replaces {} in its arguments. It can be ended together with all that it started: see <see cref="ProcessSession"/>.
/// </summary>
internal sealed class ChildCommand(IReadOnlyList<string> command, FollowUpFiles followUps)
{
    private const int MostOutput = 1 << 20;
    private const int MostError = 4096;

    /// <summary>How long a finished command's output may stay open in the hands of what it left behind.</summary>
    private static readonly TimeSpan PipePatience = TimeSpan.FromSeconds(2);

    /// <summary>Looks whether there is what every job needs, before the first one comes. Windows and macOS tell only at a start.</summary>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public void Check()
    {
        // Where a job names the program, only the job can tell.
        if (Platform.IsLinux && !command[0].Contains("{}", StringComparison.Ordinal)) _ = ProcessSession.Begin(command[0]);
    }

    /// <exception cref="Win32Exception">The command cannot be started.</exception>
    /// <exception cref="OperationCanceledException">It was ended, and all that it started.</exception>
    public async Task<ChildResult> RunAsync(Job job, CancellationToken cancel)
    {
        byte[] input = Input(job, out string placeholder);
        using Process process = Start(job, placeholder);
        var output = new ByteHead(MostOutput);
        var error = new ByteTail(MostError);
        using Stream ownError = Console.OpenStandardError(); // the command's log goes where the worker's does
        Task reading = Task.WhenAll(
            ReadAsync(process.StandardOutput.BaseStream, output.Add),
            ReadAsync(process.StandardError.BaseStream, bytes =>
            {
                error.Add(bytes);
                ownError.Write(bytes);
            }),
            WriteAsync(process.StandardInput.BaseStream, input));
        await process.WaitForExitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasExited = process.HasExited;

        // The job may run again, and nothing of this run may go on beside the next one.
        if (!hasExited || process.ExitCode != 0) await EndAsync(process);
        if (!hasExited) throw new OperationCanceledException(cancel);
        await Task.WhenAny(reading, Task.Delay(PipePatience, CancellationToken.None));
        return new ChildResult(process.ExitCode, output.ToArray(), output.IsCut, error.ToArray());
    }

    private static byte[] Input(Job job, out string placeholder)
    {
        if (job.PayloadBytes is { } bytes)
        {
            placeholder = Convert.ToBase64String(bytes);
            return bytes;
        }

        JsonText payload = job.Payload ?? default;
        placeholder = payload.TryGetString(out string? text) ? text : payload.Text;
        return Encoding.UTF8.GetBytes(placeholder);
    }

    private Process Start(Job job, string placeholder)
    {
        string file = command[0].Replace("{}", placeholder, StringComparison.Ordinal);
        ProcessStartInfo start = Platform.IsLinux ? ProcessSession.Begin(file) : new ProcessStartInfo(file);
        start.UseShellExecute = false;
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        if (OperatingSystem.IsWindows()) start.CreateNewProcessGroup = true; // Ctrl-C is for the worker, which gives the command time
        foreach (string argument in command.Skip(1)) start.ArgumentList.Add(argument.Replace("{}", placeholder, StringComparison.Ordinal));
        // Tokens and secrets open the whole cluster, and the command may be anything.
        foreach (string name in start.Environment.Keys.Where(name => name is "RAFTQUEUE_TOKEN" || name.StartsWith("RaftQueue__", StringComparison.OrdinalIgnoreCase)).ToArray())
            start.Environment.Remove(name);
        start.Environment["RAFTQUEUE_JOB_ID"] = job.Id;
        start.Environment["RAFTQUEUE_QUEUE"] = job.Queue;
        start.Environment[FollowUpFiles.Then] = followUps.Begin(job, FollowUpFiles.Then);
        start.Environment[FollowUpFiles.ThenIfDead] = followUps.Begin(job, FollowUpFiles.ThenIfDead);
        if (job.Schedule is { } schedule) start.Environment["RAFTQUEUE_SCHEDULE"] = schedule;
        if (job.ScheduledFor is { } time) start.Environment["RAFTQUEUE_SCHEDULED_FOR"] = Times.Text(time);
        foreach (string prefix in new[] { "RAFTQUEUE", "RAFTQUEUE_JOB" })
        {
            start.Environment[prefix + "_ATTEMPT"] = $"{job.Attempt}";
            start.Environment[prefix + "_FENCE"] = $"{job.Lease!.Fence}";
        }

        return Process.Start(start) ?? throw new Win32Exception($"{start.FileName} did not start.");
    }

    private static async Task EndAsync(Process process)
    {
        if (Platform.IsLinux) await ProcessSession.EndAsync(process.Id);
        else process.Kill(entireProcessTree: true); // what a process left behind that has ended is not found there
    }

    private static async Task ReadAsync(Stream stream, Action<ReadOnlySpan<byte>> take)
    {
        byte[] buffer = new byte[32 * 1024];
        try
        {
            while (await stream.ReadAsync(buffer) is > 0 and int read) take(buffer.AsSpan(0, read));
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The process was given up while something that it started still held the pipe.
        }
    }

    private static async Task WriteAsync(Stream stream, byte[] input)
    {
        try
        {
            await stream.WriteAsync(input);
            stream.Close();
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // A command need not read its input.
        }
    }
}
