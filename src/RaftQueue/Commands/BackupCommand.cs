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
        try
        {
            await using (FileStream stream = Create(part))
                await run.Client.BackupAsync(stream);
            DateTimeOffset taken;
            using (BackupFile backup = BackupFile.Open(part))
                taken = DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenAtMs);
            IDisk disk = SystemDisk.Create();
            using (IDiskFile file = disk.Open(part, create: false))
                file.DataSync();
            disk.Rename(part, path);
            disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            Report(run, path, new FileInfo(path).Length, taken);
            return ExitCode.Success;
        }
        finally
        {
            File.Delete(part);
        }
    }

    /// <summary>Creates the file with owner-only permissions, because payloads may be confidential.</summary>
    private static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.ReadWrite };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options);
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
