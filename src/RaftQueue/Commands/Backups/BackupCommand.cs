using System.CommandLine;
using System.CommandLine.Invocation;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Commands;

/// <summary>
/// Takes a backup of a running cluster or of a stopped node's data directory. The file gets its final name only after it is
/// complete and verified.
/// </summary>
internal static class BackupCommand
{
    private const string NoLeaderHint =
        "a backup needs a majority of the nodes. If their data is permanently lost, stop a surviving node "
        + "and run 'raftqueue backup --from DIR FILE' on its data directory";

    public static Command Build()
    {
        var file = new Argument<string>("FILE")
        {
            Description = "The backup file to write, or - for standard output. An existing file is overwritten.",
        };
        var from = new Option<string?>("--from")
        {
            Description =
                "Read the data directory of a stopped node instead of contacting a cluster. "
                + "Use this if a majority of the nodes has lost its data. The directory is not modified.",
            HelpName = "DIR",
        };
        Command command = ClientCommand.Build(
            "backup",
            "Back up all jobs, queues and schedules of a running cluster, or of a stopped node.",
            [file, from],
            run => RunAsync(run, run.Parsed.GetValue(file)!)
        );
        var online = (AsynchronousCommandLineAction)command.Action!;
        command.SetAction(
            (parsed, cancellationToken) =>
                parsed.GetValue(from) is { } directory
                    ? OfflineBackupCommand.RunAsync(parsed, directory, parsed.GetValue(file)!, cancellationToken)
                    : online.InvokeAsync(parsed, cancellationToken)
        );
        return command;
    }

    /// <summary>Creates a backup file with the content that <paramref name="write"/> produces.</summary>
    /// <returns>The size of the file, and the time of the backup.</returns>
    public static async Task<(long Bytes, DateTimeOffset Taken)> WriteFileAsync(string path, Func<Stream, Task> write)
    {
        string part = path + ".part";
        // The stream stays open until the file has its final name, so that another backup sees that the file is in use.
        await using FileStream stream = CreatePart(part);
        try
        {
            await write(stream);
            using var backup = new BackupFile(stream, part);
            IDisk disk = SystemDisk.Create();
            using (IDiskFile file = disk.Open(part, create: false))
                file.DataSync();
            disk.Rename(part, path);
            disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            return (stream.Length, DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenAtMs));
        }
        catch
        {
            File.Delete(part);
            throw;
        }
    }

    private static async Task<int> RunAsync(ClientCommand run, string path)
    {
        try
        {
            if (path == "-")
                return await StreamedBackup.RunAsync(run);
            (long bytes, DateTimeOffset taken) = await WriteFileAsync(path, stream =>
                run.Client.Administration.BackupClusterAsync(stream)
            );
            Report(run, path, bytes, taken);
            return ExitCode.Success;
        }
        catch (RaftQueueException exception) when (exception.Code is "no_leader" or "unreachable")
        {
            // The error is that of the last attempt, which may have gone to one of the lost nodes.
            int code = RaftQueueCommand.Report(exception);
            Colored.WriteError(NoLeaderHint);
            return code;
        }
    }

    /// <summary>
    /// Creates the temporary file with owner-only permissions, because payloads may be confidential. It replaces the leftover of
    /// an interrupted backup, but not the file of a running one, on which the runtime holds a shared lock.
    /// </summary>
    private static FileStream CreatePart(string part)
    {
        try
        {
            if (PrivateFile.ExistsWithoutLink(part))
                File.OpenHandle(part, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
            return PrivateFile.Create(part);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && Path.Exists(part))
        {
            throw new IOException(
                $"cannot replace {part}: {exception.Message} Unless another backup is writing it, delete it and try again.",
                exception
            );
        }
    }

    private static void Report(ClientCommand run, string path, long bytes, DateTimeOffset taken)
    {
        string time = Times.Text(taken)!;
        if (run.IsJson)
            JsonLine.Write(
                new JsonObject
                {
                    ["file"] = path,
                    ["bytes"] = bytes,
                    ["takenAt"] = time,
                }
            );
        else
            Console.Out.WriteLine($"{path}: {bytes} bytes, as of {time}");
    }
}
