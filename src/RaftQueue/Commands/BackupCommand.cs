using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Commands;

/// <summary>Takes a backup of a running cluster. The file gets its final name only after it is complete and verified.</summary>
internal static class BackupCommand
{
    public static Command Build()
    {
        var file = new Argument<string>("FILE") { Description = "The backup file to write. An existing file is overwritten." };
        return ClientCommand.Build("backup", "Back up all jobs, queues and schedules of a running cluster.", [file], run =>
            RunAsync(run, run.Parsed.GetValue(file)!)
        );
    }

    private static async Task<int> RunAsync(ClientCommand run, string path)
    {
        string part = path + ".part";
        // The stream stays open until the file has its final name, so that another backup sees that the file is in use.
        await using FileStream stream = CreatePart(part);
        try
        {
            await run.Client.BackupAsync(stream);
            using var backup = new BackupFile(stream, part);
            IDisk disk = SystemDisk.Create();
            using (IDiskFile file = disk.Open(part, create: false))
                file.DataSync();
            disk.Rename(part, path);
            disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            Report(run, path, stream.Length, DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenAtMs));
            return ExitCode.Success;
        }
        catch
        {
            File.Delete(part);
            throw;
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
