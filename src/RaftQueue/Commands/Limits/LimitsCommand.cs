using System.CommandLine;
using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists, sets and deletes named limits.</summary>
internal static class LimitsCommand
{
    private static readonly Argument<string> Name = new("NAME")
    {
        Description = "The limit's name. A pattern such as 'customer:*' defines a separate limit for each name with that prefix.",
    };

    private static readonly Option<string?> Concurrency = new("--concurrency")
    {
        Description = "Maximum number of the limit's jobs that are leased concurrently. 0 stops them.",
        HelpName = "N",
    };

    private static readonly Option<LimitScope?> Scope = new("--scope")
    {
        Description =
            "With several shards, whether the limit applies to each shard separately (shard, "
            + "the default) or to all shards together (cluster).",
        HelpName = "shard|cluster",
    };

    public static Command Build()
    {
        Command command = ClientCommand.Build(
            "limits",
            "List the named limits and the number of running jobs for each.",
            [],
            ListAsync
        );
        command.Add(
            ClientCommand.Build(
                "set",
                "Create or update a limit for all jobs that name it. Omitted options are unchanged, "
                    + "and the value 'none' removes a setting. A token needs the roles operate and read.",
                [Name, Concurrency, QueueSetCommand.Rate, QueueSetCommand.Burst, Scope],
                SetAsync
            )
        );
        command.Add(
            ClientCommand.Build("delete", "Delete a limit, so that it no longer holds back any jobs.", [Name], static async run =>
                await run.Client.DeleteLimitAsync(NameOf(run))
                    ? ExitCode.Success
                    : ExitCode.Fail($"there is no limit {NameOf(run)}.")
            )
        );
        return command;
    }

    private static Task<int> ListAsync(ClientCommand run) =>
        run.ShowListAsync("v1/limits", "limits", ClientJson.Default.LimitInfo, static limits =>
        {
            var table = new TextTable("NAME", "LIMIT", "RUNNING");
            foreach (LimitInfo limit in limits)
                table.Add(limit.Name, Text(limit), $"{limit.Running}");
            table.Write("No limits yet. Create one with 'raftqueue limits set'.");
        });

    private static async Task<int> SetAsync(ClientCommand run)
    {
        string? concurrency = run.Parsed.GetValue(Concurrency);
        string? rate = run.Parsed.GetValue(QueueSetCommand.Rate);
        long? burst = run.Parsed.GetValue(QueueSetCommand.Burst);
        LimitScope? scope = run.Parsed.GetValue(Scope);
        if (concurrency is null && rate is null && burst is null && scope is null)
            throw new UsageException("nothing to set; pass an option such as --concurrency 5 or --rate 10/s.");
        long? newConcurrency = concurrency is null ? null : Read(concurrency);
        QueueRate? newRate = rate is null ? null : Rates.Read(rate);
        LimitInfo? now = await run.Client.GetLimitAsync(NameOf(run));
        if (concurrency is null)
            newConcurrency = now?.Concurrency;
        if (rate is null)
            newRate = now?.Rate;
        if (burst is not null)
            newRate = (newRate ?? throw new UsageException("--burst requires a rate.")) with { Burst = burst };
        LimitInfo limit = await run.Client.PutLimitAsync(
            NameOf(run),
            newConcurrency,
            newRate,
            scope ?? now?.Scope ?? LimitScope.Shard
        );
        return await run.ShowAsync(PathOf(limit.Name), ClientJson.Default.LimitInfo, static limit =>
            Console.Out.WriteLine($"{limit.Name}: {Text(limit)}")
        );
    }

    private static long? Read(string concurrency) =>
        concurrency == "none" ? null
        : long.TryParse(concurrency, NumberStyles.None, CultureInfo.InvariantCulture, out long max) ? max
        : throw new UsageException($"--concurrency is \"{concurrency}\"; expected a number or none.");

    /// <summary>Formats a limit for display, for example <c>concurrency 5, 10/s</c>.</summary>
    private static string Text(LimitInfo limit)
    {
        string?[] words =
        [
            limit.Concurrency is { } max ? $"concurrency {max}" : null,
            limit.Rate is { } rate ? Rates.Text(rate) : null,
            limit.Scope == LimitScope.Cluster ? "across all shards" : null,
        ];
        return string.Join(", ", words.OfType<string>());
    }

    private static string NameOf(ClientCommand run) => run.Parsed.GetValue(Name)!;

    private static string PathOf(string limit) => $"v1/limits/{Uri.EscapeDataString(limit)}";
}
