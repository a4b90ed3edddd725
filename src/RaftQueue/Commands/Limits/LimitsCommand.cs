using System.CommandLine;
using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists named limits, sets them and takes them back.</summary>
internal static class LimitsCommand
{
    private static readonly Argument<string> Name = new("NAME") { Description = "The limit's name; 'customer:*' is one for each name that begins so." };

    private static readonly Option<string?> Concurrency = new("--concurrency") { Description = "How many of its jobs are leased at once; 0 stops them.", HelpName = "N" };

    private static readonly Option<LimitScope?> Scope = new("--scope")
    {
        Description = "Where there are several shards: each has the whole limit for its queues (default), or they share it.",
        HelpName = "shard|cluster",
    };

    public static Command Build()
    {
        Command command = ClientCommand.Build("limits", "The named limits, and how many of their jobs run.", [], ListAsync);
        command.Add(ClientCommand.Build(
            "set", "Sets a limit for all jobs that name it. What is not given stays as it is; 'none' takes it away.",
            [Name, Concurrency, QueueSetCommand.Rate, QueueSetCommand.Burst, Scope], SetAsync));
        command.Add(ClientCommand.Build("delete", "Deletes a limit: its jobs are held back no more.", [Name], static async run =>
            await run.Client.DeleteLimitAsync(NameOf(run)) ? ExitCode.Done : ExitCode.Fail($"there is no limit {NameOf(run)}.")));
        return command;
    }

    private static Task<int> ListAsync(ClientCommand run) =>
        run.ShowListAsync("v1/limits", "limits", ClientJson.Default.LimitInfo, static limits =>
        {
            var table = new TextTable("NAME", "LIMIT", "RUNNING");
            foreach (LimitInfo limit in limits) table.Add(limit.Name, Text(limit), $"{limit.Running}");
            table.Write("No limits yet. 'raftqueue limits set' makes one.");
        });

    private static async Task<int> SetAsync(ClientCommand run)
    {
        string? concurrency = run.Parsed.GetValue(Concurrency);
        string? rate = run.Parsed.GetValue(QueueSetCommand.Rate);
        long? burst = run.Parsed.GetValue(QueueSetCommand.Burst);
        LimitScope? scope = run.Parsed.GetValue(Scope);
        if (concurrency is null && rate is null && burst is null && scope is null) throw new UsageException("nothing to set; such as --concurrency 5 or --rate 10/s.");
        long? newConcurrency = concurrency is null ? null : Read(concurrency);
        QueueRate? newRate = rate is null ? null : Rates.Read(rate);
        LimitInfo? now = await run.Client.GetLimitAsync(NameOf(run));
        if (concurrency is null) newConcurrency = now?.Concurrency;
        if (rate is null) newRate = now?.Rate;
        if (burst is not null) newRate = (newRate ?? throw new UsageException("--burst goes with a rate.")) with { Burst = burst };
        LimitInfo limit = await run.Client.PutLimitAsync(NameOf(run), newConcurrency, newRate, scope ?? now?.Scope ?? LimitScope.Shard);
        return await run.ShowAsync(PathOf(limit.Name), ClientJson.Default.LimitInfo, static limit => Console.Out.WriteLine($"{limit.Name}: {Text(limit)}"));
    }

    private static long? Read(string concurrency) =>
        concurrency == "none" ? null
        : long.TryParse(concurrency, NumberStyles.None, CultureInfo.InvariantCulture, out long most) ? most
        : throw new UsageException($"--concurrency is \"{concurrency}\"; it may be a number, or none.");

    /// <summary>Such as <c>5 at once, 10/s</c>.</summary>
    private static string Text(LimitInfo limit)
    {
        string?[] words =
        [
            limit.Concurrency is { } most ? $"{most} at once" : null,
            limit.Rate is { } rate ? Rates.Text(rate) : null,
            limit.Scope == LimitScope.Cluster ? "over all shards" : null,
        ];
        return string.Join(", ", words.OfType<string>());
    }

    private static string NameOf(ClientCommand run) => run.Parsed.GetValue(Name)!;

    private static string PathOf(string limit) => $"v1/limits/{Uri.EscapeDataString(limit)}";
}
