using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Client;

namespace RaftQueue.Commands;

/// <summary>Changes a queue's limits and what its jobs get by default. What is not given stays.</summary>
internal static class QueueSetCommand
{
    private const string None = "none";

    private static readonly Argument<string> Queue = new("QUEUE") { Description = "The queue; created when it does not exist." };

    internal static readonly Option<string?> Rate = new("--rate") { Description = "How fast its jobs are leased; none for no limit.", HelpName = "10/s" };

    internal static readonly Option<int?> Burst = new("--burst") { Description = "How many may be leased at once; default: a tenth of what --rate names.", HelpName = "N" };

    private static readonly Option<string[]> Limit = new("--limit") { Description = "A named limit for all jobs of the queue, in addition to their own; may be repeated.", HelpName = "NAME" };

    /// <summary>The others: each sets one value.</summary>
    private static readonly Setting[] Settings =
    [
        new("--concurrency", "N", "How many of its jobs are leased at once.", "concurrency", Number),
        new("--group-concurrency", "N", "How many jobs of one group run at once; default: 1.", "groupConcurrency", Number),
        new("--max-jobs", "N", "How many unfinished jobs it may have; above that new ones are refused.", "maxJobs", Number),
        new("--keep-finished", "N", "How many finished jobs stay readable.", "keepFinished", Number),
        new("--timeout", "5m", "The longest run of one attempt, for jobs that bring none of their own.", "defaults/timeoutMs", Duration),
        new("--max-attempts", "N", "Attempts before a job is dead, for jobs that bring none of their own.", "defaults/maxAttempts", Number),
        new("--group", "NAME", "The group of jobs that bring none of their own: they run one at a time.", "defaults/group", static text => JsonValue.Create(text)),
        new("--lease", "30s", "How long a job is held between extensions, for workers that do not say.", "defaults/leaseMs", Duration),
    ];

    public static Command Build() => ClientCommand.Build(
        "set", "Sets limits of a queue. What is not given stays as it is; 'none' takes a limit away.", [Queue, Rate, Burst, Limit, .. Settings.Select(setting => setting.Option)], RunAsync);

    private static async Task<int> RunAsync(ClientCommand run)
    {
        JsonObject change = Change(run.Parsed);
        if (change.Count == 0) throw new UsageException("nothing to set; such as --concurrency 5, --rate 10/s or --max-jobs 1000.");
        QueueInfo queue = await run.Client.ChangeQueueAsync(run.Parsed.GetValue(Queue)!, JsonText.Parse(change.ToJsonString()));
        return await run.ShowAsync($"v1/queues/{Uri.EscapeDataString(queue.Name)}", ClientJson.Default.QueueInfo, static now =>
        {
            string limits = QueueLimits.Text(now) is { Length: > 0 } some ? some : "no limits";
            string defaults = now.Settings.Defaults is { } jobs ? $"; defaults {JsonSerializer.Serialize(jobs, ClientJson.Relaxed.JobDefaults)}" : "";
            Console.Out.WriteLine($"{now.Name}: {limits}{defaults}");
        });
    }

    private static JsonObject Change(ParseResult parsed)
    {
        var change = new JsonObject();
        foreach (Setting setting in Settings)
        {
            if (parsed.GetValue(setting.Option) is not { } text) continue;
            JsonNode? value = text == None ? null : setting.Read(text) ?? throw new UsageException($"{setting.Name} is \"{text}\"; it may be {(setting.Example == "N" ? "a number" : $"such as {setting.Example}")}, or none.");
            JsonObject target = change;
            string[] path = setting.Path.Split('/');
            if (path.Length > 1) target = (JsonObject)(change[path[0]] ??= new JsonObject());
            target[path[^1]] = value;
        }

        string? rate = parsed.GetValue(Rate);
        int? burst = parsed.GetValue(Burst);
        if (rate == None && burst is not null) throw new UsageException("--burst goes with a rate.");
        if (rate is not null) change["rate"] = JsonSerializer.SerializeToNode(Rates.Read(rate), ClientJson.Default.QueueRate);
        if (burst is not null) ((JsonObject)(change["rate"] ??= new JsonObject()))["burst"] = burst;
        if (parsed.GetValue(Limit) is { Length: > 0 } limits)
            ((JsonObject)(change["defaults"] ??= new JsonObject()))["limits"] = limits is [None] ? null : new JsonArray([.. limits.Select(name => JsonValue.Create(name))]);
        return change;
    }

    private static JsonValue? Number(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? JsonValue.Create(number) : null;

    private static JsonValue? Duration(string text) => Durations.Parse(text) is { } value ? JsonValue.Create((long)value.TotalMilliseconds) : null;

    /// <param name="Name">The option.</param>
    /// <param name="Example">A value of it.</param>
    /// <param name="Description">For the help page.</param>
    /// <param name="Path">Where the value stands in the queue's settings.</param>
    /// <param name="Read">Returns null for what is no value.</param>
    private sealed record Setting(string Name, string Example, string Description, string Path, Func<string, JsonValue?> Read)
    {
        public Option<string?> Option { get; } = new(Name) { Description = Description, HelpName = Example };
    }
}
