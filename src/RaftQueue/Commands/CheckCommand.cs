using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Commands;

/// <summary>
/// Verifies a stopped node's data directory or a backup file, and reports each problem with its location. It modifies nothing.
/// </summary>
internal static class CheckCommand
{
    public static Command Build()
    {
        var directory = new Argument<string>("DIR")
        {
            Description = "The data directory of a stopped node, a backup file, or - for a backup on standard input.",
        };
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        var command = new Command(
            "check",
            "Verify a backup, or every checksum in a data directory (log, hard state and checkpoints), offline."
        )
        {
            directory,
            json,
        };
        command.SetAction(parsed => Run(parsed.GetValue(directory)!, parsed.GetValue(json)));
        return command;
    }

    private static int Run(string directory, bool json)
    {
        if (directory == "-" || File.Exists(directory))
            return CheckBackup(directory, json);
        if (!Directory.Exists(directory))
            throw new UsageException($"directory \"{directory}\" does not exist.");
        CheckReport report = DirectoryCheck.Check(new ReadOnlyDisk(), directory, Console.Error.WriteLine);
        foreach (string note in report.Notes)
            Report("note", note, json);
        foreach (string problem in report.Problems)
            Report("problem", problem, json);
        Report("result", report.IsHealthy ? "ok" : Words.Count(report.Problems.Count, "problem"), json);
        return report.IsHealthy ? ExitCode.Success : ExitCode.Failed;
    }

    private static int CheckBackup(string file, bool json)
    {
        try
        {
            BackupSummary backup =
                file == "-"
                    ? BackupFile.Verify(Console.OpenStandardInput(), "standard input")
                    : BackupFile.Verify(File.OpenRead(file), file);
            Report("note", $"backup of cluster '{backup.ClusterId}' as of {backup.TakenAt:u}", json);
            Report("result", "ok", json);
            return ExitCode.Success;
        }
        catch (Exception unusable)
            when (unusable is BackupCorruptException or UnsupportedFormatException or UnsupportedVersionException)
        {
            Report("problem", unusable.Message, json);
            Report("result", "1 problem", json);
            return ExitCode.Failed;
        }
    }

    private static void Report(string kind, string text, bool json)
    {
        if (json)
            JsonLine.Write(new JsonObject { [kind] = text });
        else
            Colored.WriteLine(Console.Out, "", $"{kind}:", kind == "problem" ? ConsoleColor.Red : null, $" {text}");
    }
}
