using System.CommandLine;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists the audit log.</summary>
internal static class AuditCommand
{
    private static readonly Option<int> Limit = new("--limit")
    {
        Description = "Maximum number of entries to list. The cluster keeps the last 10000.",
        HelpName = "N",
        DefaultValueFactory = _ => 100,
    };

    public static Command Build() =>
        ClientCommand.Build("audit", "List privileged requests, sign-ins and denied requests, newest first.", [Limit], ListAsync);

    private static async Task<int> ListAsync(ClientCommand run)
    {
        int limit = run.Parsed.GetValue(Limit);
        UsageException.ThrowIfOutOfRange("--limit", limit, 1, 10_000);
        var table = new TextTable("TIME", "TOKEN", "ADDRESS", "PROTOCOL", "ACTION", "OUTCOME", "DETAIL");
        int shown = 0;
        await foreach (JsonElement entry in run.ListAsync($"v1/audit?limit={Math.Min(limit + 1, 1000)}", "entries"))
        {
            if (++shown > limit)
                break;
            if (run.IsJson)
                JsonLine.Write(entry);
            else
                Add(table, entry.Deserialize(ClientJson.Default.AuditEntry)!);
        }

        if (!run.IsJson)
            table.Write("No entries. Actions are recorded only if the nodes have an AdminToken.");
        if (shown > limit)
            Console.Error.WriteLine("raftqueue: there are older entries; use --limit to list more.");
        return ExitCode.Success;
    }

    /// <summary>Adds a row. Line breaks are removed from text that a caller chose, so that it cannot forge rows.</summary>
    private static void Add(TextTable table, AuditEntry entry) =>
        table.Add(
            Times.Text(entry.At)!,
            entry.Token ?? "-",
            entry.User is { } user ? $"{entry.Address} for {user}" : entry.Address ?? "",
            entry.Protocol,
            entry.Action.ReplaceLineEndings(" ") + (entry.Count is { } count ? $" ({count} times)" : ""),
            new Cell(entry.Outcome, entry.Outcome == "ok" ? null : ConsoleColor.Red),
            entry.Detail?.ReplaceLineEndings(" ") ?? ""
        );
}
