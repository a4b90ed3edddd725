using System.IO.Pipelines;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Client;
using RaftQueue.Runtime;

namespace RaftQueue.Commands;

/// <summary>
/// Implements <c>raftqueue backup -</c>. The output gets its end marker only after everything before it has been verified.
/// </summary>
internal static class StreamedBackup
{
    private const int StandardOutputDescriptor = 1;

    public static async Task<int> RunAsync(ClientCommand run)
    {
        if (run.IsJson)
            throw new UsageException("--json cannot be used with -, because the backup occupies standard output.");
        if (!Console.IsOutputRedirected)
            throw new UsageException("a backup is binary and is not written to a terminal; redirect the output, or name a FILE.");

        await using Stream output = OpenOutput();
        using var cancellation = new CancellationTokenSource();
        var pipe = new Pipe();
        Task download = DownloadAsync(run.Client, pipe.Writer, cancellation.Token);
        try
        {
            BackupSummary backup = BackupFile.Verify(pipe.Reader.AsStream(), "the downloaded backup", output);
            await Console.Error.WriteLineAsync($"wrote {backup.Bytes} bytes, as of {Times.Text(backup.TakenAt)}");
            return ExitCode.Success;
        }
        finally
        {
            await cancellation.CancelAsync();
            await download;
        }
    }

    /// <summary>Downloads the backup into the pipe. If that fails, the pipe's reader receives the exception.</summary>
    private static async Task DownloadAsync(RaftQueueClient client, PipeWriter writer, CancellationToken cancellationToken)
    {
        try
        {
            await client.Administration.BackupClusterAsync(writer.AsStream(), cancellationToken);
            await writer.CompleteAsync();
        }
        catch (Exception exception)
        {
            await writer.CompleteAsync(exception);
        }
    }

    /// <summary>
    /// Opens standard output so that writing to a closed pipe fails, which the console's stream treats as a success. That stream
    /// is still used for a file, because a <see cref="FileStream"/> does not advance the offset that it shares with the shell.
    /// </summary>
    private static Stream OpenOutput()
    {
        if (OperatingSystem.IsWindows())
            return Console.OpenStandardOutput();
        var stream = new FileStream(
            new SafeFileHandle(StandardOutputDescriptor, ownsHandle: false),
            FileAccess.Write,
            bufferSize: 0
        );
        if (!stream.CanSeek)
            return stream;
        stream.Dispose();
        return Console.OpenStandardOutput();
    }
}
