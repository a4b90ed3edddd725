using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json.Nodes;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Commands;

/// <summary>Implements <c>raftqueue backup --from DIR FILE</c>.</summary>
internal static class OfflineBackupCommand
{
    private const string ScratchInfix = ".part-";

    public static async Task<int> RunAsync(ParseResult parsed, string directory, string path, CancellationToken cancellationToken)
    {
        RequireValid(parsed, directory, path);
        try
        {
            OfflineBackupReport? report = null;
            (long bytes, _) = await BackupCommand.WriteFileAsync(path, async stream =>
                report = await WriteAsync(directory, path, stream, cancellationToken)
            );
            Report(report!, path, bytes, parsed.GetValue<bool>("--json"));
            return ExitCode.Success;
        }
        catch (Exception exception) when (exception is UnsupportedVersionException or NodeIdentityMismatchException)
        {
            return ExitCode.Fail($"'{directory}' cannot be backed up: {exception.Message}");
        }
    }

    private static void RequireValid(ParseResult parsed, string directory, string path)
    {
        foreach (OptionResult given in parsed.CommandResult.Children.OfType<OptionResult>())
        {
            if (given is { Implicit: false, Option.Name: not ("--from" or "--json") })
                throw new UsageException($"{given.Option.Name} cannot be used with --from, which contacts no cluster.");
        }

        if (path == "-")
            throw new UsageException("--from cannot write to standard output, because it keeps temporary files next to FILE.");
        if (!Directory.Exists(directory))
            throw new UsageException($"directory \"{directory}\" does not exist.");
        string inside = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)) + Path.DirectorySeparatorChar;
        if (Path.GetFullPath(path).StartsWith(inside, StringComparison.Ordinal))
            throw new UsageException(
                $"\"{path}\" is inside the data directory, which must not be modified. Choose another place."
            );
    }

    /// <summary>
    /// Works in a directory next to the backup, because the system's temporary directory may be too small or kept in memory. The
    /// name is random, so that another user cannot create it first.
    /// </summary>
    private static async Task<OfflineBackupReport> WriteAsync(
        string directory,
        string path,
        Stream output,
        CancellationToken cancellationToken
    )
    {
        string scratch = path + ScratchInfix + Guid.NewGuid().ToString("N");
        DeleteLeftovers(Path.GetFullPath(path));
        IDisk disk = SystemDisk.Create();
        disk.CreateDirectory(scratch);
        try
        {
            var backup = new OfflineBackup(new ReadOnlyDisk(), directory, disk, scratch);
            return await backup.WriteAsync(output, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), cancellationToken);
        }
        finally
        {
            Directory.Delete(scratch, recursive: true);
        }
    }

    /// <summary>Deletes the working directories of interrupted runs. The caller holds FILE.part, so none is in use.</summary>
    private static void DeleteLeftovers(string fullPath)
    {
        string prefix = fullPath + ScratchInfix;
        foreach (string other in Directory.GetDirectories(Path.GetDirectoryName(fullPath)!))
        {
            if (other.StartsWith(prefix, StringComparison.Ordinal) && Guid.TryParseExact(other.AsSpan(prefix.Length), "N", out _))
                Directory.Delete(other, recursive: true);
        }
    }

    private static void Report(OfflineBackupReport report, string path, long bytes, bool isJson)
    {
        string time = TimeText(report.LastEntryMs);
        if (isJson)
        {
            JsonLine.Write(ToJson(report, path, bytes));
        }
        else
        {
            Console.Out.WriteLine($"{path}: {bytes} bytes, {report.Jobs} jobs, last entry at {time}");
            for (int shard = 0; shard < report.Shards.Count; shard++)
                Console.Out.WriteLine(
                    $"shard {shard}: entry {report.Shards[shard].Index} at {TimeText(report.Shards[shard].TimeMs)}"
                );
        }

        foreach (string warning in report.Warnings)
            Colored.WriteError($"warning: {warning}");
        Colored.WriteError(
            $"warning: writes after {time} are missing, as are any that had not reached this node. Unconfirmed writes may appear."
                + (
                    report.Shards.Count == 1
                        ? ""
                        : " Follow-up jobs, dead letters and moves between shards may be missing or doubled."
                )
        );
    }

    private static JsonObject ToJson(OfflineBackupReport report, string path, long bytes) =>
        new()
        {
            ["file"] = path,
            ["bytes"] = bytes,
            ["takenAt"] = TimeText(report.LastEntryMs),
            ["jobs"] = report.Jobs,
            ["shards"] = new JsonArray([
                .. report.Shards.Select(static shard => new JsonObject
                {
                    ["index"] = shard.Index,
                    ["at"] = TimeText(shard.TimeMs),
                }),
            ]),
            ["warnings"] = new JsonArray([.. report.Warnings.Select(static warning => JsonValue.Create(warning))]),
        };

    private static string TimeText(long unixMs) => Times.Text(DateTimeOffset.FromUnixTimeMilliseconds(unixMs))!;
}
