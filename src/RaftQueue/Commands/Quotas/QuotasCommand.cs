using System.CommandLine;
using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists, sets and deletes quotas.</summary>
internal static class QuotasCommand
{
    private const string None = "none";

    private static readonly Argument<string> Pattern = new("PATTERN")
    {
        Description = "A queue name, or a prefix such as 'billing-*'. The matching queues share the quota.",
    };

    private static readonly Option<string?> MaxQueues = new("--max-queues")
    {
        Description = "Maximum number of matching queues.",
        HelpName = "N",
    };

    private static readonly Option<string?> MaxBytes = new("--max-bytes")
    {
        Description = "Maximum size of what the matching queues store, including finished jobs, such as 500MiB or 10GiB.",
        HelpName = "SIZE",
    };

    public static Command Build()
    {
        Command command = ClientCommand.Build("quotas", "List the quotas and their usage.", [], ListAsync);
        command.Add(
            ClientCommand.Build(
                "set",
                "Create or update a quota for the queues that match a pattern. Omitted options are unchanged, "
                    + "and the value 'none' removes a maximum. A token needs the admin role.",
                [Pattern, MaxQueues, MaxBytes],
                SetAsync
            )
        );
        command.Add(
            ClientCommand.Build("delete", "Delete a quota. Its queues and their jobs remain.", [Pattern], static async run =>
                await run.Client.Administration.DeleteQuotaAsync(PatternOf(run))
                    ? ExitCode.Success
                    : ExitCode.Fail($"there is no quota {PatternOf(run)}.")
            )
        );
        return command;
    }

    private static Task<int> ListAsync(ClientCommand run) =>
        run.ShowListAsync("v1/quotas", "quotas", ClientJson.Default.QuotaInfo, static quotas =>
        {
            var table = new TextTable("PATTERN", "QUEUES", "SIZE");
            foreach (QuotaInfo quota in quotas)
                table.Add(quota.Pattern, QueuesOf(quota), SizeOf(quota));
            table.Write("No quotas yet. Create one with 'raftqueue quotas set'.");
        });

    private static async Task<int> SetAsync(ClientCommand run)
    {
        string? queues = run.Parsed.GetValue(MaxQueues);
        string? bytes = run.Parsed.GetValue(MaxBytes);
        if (queues is null && bytes is null)
            throw new UsageException("nothing to set; pass an option such as --max-queues 100 or --max-bytes 10GiB.");
        long? maxQueues = queues is null or None ? null : ReadQueues(queues);
        long? maxBytes = bytes is null or None ? null : ReadBytes(bytes);
        if ((queues is null || bytes is null) && await run.Client.Administration.GetQuotaAsync(PatternOf(run)) is { } current)
            (maxQueues, maxBytes) = queues is null ? (current.MaxQueues, maxBytes) : (maxQueues, current.MaxBytes);
        if (maxQueues is null && maxBytes is null)
            throw new UsageException("a quota needs at least one maximum; to remove it, use 'raftqueue quotas delete'.");
        QuotaInfo changed = await run.Client.Administration.PutQuotaAsync(
            PatternOf(run),
            new QuotaSettings { MaxQueues = maxQueues, MaxBytes = maxBytes }
        );
        return await run.ConfirmAsync(
            ApiRequest.QuotaPath(changed.Pattern),
            changed,
            ClientJson.Default.QuotaInfo,
            static quota => Console.Out.WriteLine($"{quota.Pattern}: queues {QueuesOf(quota).Text}, size {SizeOf(quota).Text}")
        );
    }

    private static long ReadQueues(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long max)
            ? max
            : throw new UsageException($"--max-queues is \"{text}\"; expected a number or none.");

    private static long ReadBytes(string text) =>
        Sizes.Parse(text)
        ?? throw new UsageException($"--max-bytes is \"{text}\"; expected a size such as 500MiB or 10GiB, or none.");

    private static Cell QueuesOf(QuotaInfo quota) => Usage(quota.Used.Queues, quota.MaxQueues, static count => $"{count}");

    private static Cell SizeOf(QuotaInfo quota) => Usage(quota.Used.Bytes, quota.MaxBytes, Sizes.Text);

    /// <summary>Formats a usage such as <c>8 of 10 (80%)</c>. The colors change at the thresholds of the alerts.</summary>
    private static Cell Usage(long used, long? max, Func<long, string> format)
    {
        if (max is not { } limit)
            return format(used);
        if (limit == 0)
            return new Cell($"{format(used)} of {format(limit)}", ConsoleColor.Red);
        double percent = 100.0 * used / limit;
        ConsoleColor? color =
            percent > 99 ? ConsoleColor.Red
            : percent > 80 ? ConsoleColor.Yellow
            : null;
        return new Cell($"{format(used)} of {format(limit)} ({(long)percent}%)", color);
    }

    private static string PatternOf(ClientCommand run) => run.Parsed.GetValue(Pattern)!;
}
