using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Commands;

/// <summary>Changes a queue's limits and job defaults. Omitted options are unchanged.</summary>
internal static class QueueSetCommand
{
    private const string None = "none";

    private static readonly Argument<string> Queue = new("QUEUE")
    {
        Description = "The queue. It is created if it does not exist.",
    };

    internal static readonly Option<string?> Rate = new("--rate")
    {
        Description = "Maximum rate at which jobs are leased, or none for no limit.",
        HelpName = "10/s",
    };

    internal static readonly Option<int?> Burst = new("--burst")
    {
        Description = "Maximum number of jobs leased in one burst. Default: a tenth of the count in --rate.",
        HelpName = "N",
    };

    private static readonly Option<string[]> Limit = new("--limit")
    {
        Description = "A named limit that applies to all jobs in the queue, in addition to their own limits. Can be repeated.",
        HelpName = "NAME",
    };

    /// <summary>
    /// The options that map directly to one queue setting, which are all except <c>--rate</c>, <c>--burst</c> and <c>--limit</c>.
    /// </summary>
    private static readonly Setting[] Settings =
    [
        new("--concurrency", "N", "Maximum number of jobs that are leased concurrently.", "concurrency", Number),
        new(
            "--group-concurrency",
            "N",
            "Maximum number of jobs in one group that run concurrently, up to 1000000. Groups take turns. Default: 1.",
            "groupConcurrency",
            Number
        ),
        new(
            "--on-dead",
            "hold",
            "Whether an ordered group waits at a dead job (hold) or runs its later jobs (continue). Default: continue.",
            "onDead",
            static text => JsonValue.Create(text)
        ),
        new("--max-jobs", "N", "Maximum number of unfinished jobs. New jobs beyond it are rejected.", "maxJobs", Number),
        new("--keep-finished", "N", "Number of finished jobs to retain.", "keepFinished", Number),
        new("--timeout", "5m", "Default time limit for one attempt of a job.", "defaults/timeoutMs", Duration),
        new("--max-attempts", "N", "Default number of attempts before a job is marked dead.", "defaults/maxAttempts", Number),
        new(
            "--group",
            "NAME",
            "Default group for jobs. Jobs in the same group run one at a time.",
            "defaults/group",
            static text => JsonValue.Create(text)
        ),
        new("--lease", "30s", "Default lease duration, for workers that do not specify one.", "defaults/leaseMs", Duration),
    ];

    public static Command Build() =>
        ClientCommand.Build(
            "set",
            "Set a queue's limits and defaults. Omitted options are unchanged, and the value 'none' removes a setting.",
            [Queue, Rate, Burst, Limit, .. Settings.Select(setting => setting.Option)],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        JsonObject change = Change(run.Parsed);
        if (change.Count == 0)
            throw new UsageException("nothing to set; pass an option such as --concurrency 5, --rate 10/s or --max-jobs 1000.");
        QueueInfo queue = await run.Client.Administration.PatchQueueAsync(
            run.Parsed.GetValue(Queue)!,
            JsonText.Parse(change.ToJsonString())
        );
        return await run.ConfirmAsync(
            $"v1/queues/{Uri.EscapeDataString(queue.Name)}",
            queue,
            ClientJson.Default.QueueInfo,
            static now =>
            {
                string limits = QueueLimits.Text(now) is { Length: > 0 } some ? some : "no limits";
                string defaults = now.Settings.Defaults is { } jobs
                    ? $"; defaults {JsonSerializer.Serialize(jobs, ClientJson.Relaxed.JobDefaults)}"
                    : "";
                Console.Out.WriteLine($"{now.Name}: {limits}{defaults}");
            }
        );
    }

    private static JsonObject Change(ParseResult parsed)
    {
        var change = new JsonObject();
        foreach (Setting setting in Settings)
        {
            if (parsed.GetValue(setting.Option) is not { } text)
                continue;
            JsonNode? value =
                text == None
                    ? null
                    : setting.Read(text)
                        ?? throw new UsageException(
                            $"{setting.Name} is \"{text}\"; expected "
                                + $"{(setting.Example == "N" ? "a number" : $"a value such as {setting.Example}")}, or none."
                        );
            JsonObject target = change;
            string[] path = setting.Path.Split('/');
            if (path.Length > 1)
                target = (JsonObject)(change[path[0]] ??= new JsonObject());
            target[path[^1]] = value;
        }

        string? rate = parsed.GetValue(Rate);
        int? burst = parsed.GetValue(Burst);
        if (rate == None && burst is not null)
            throw new UsageException("--burst requires a rate.");
        if (rate is not null)
            change["rate"] = JsonSerializer.SerializeToNode(Rates.Read(rate), ClientJson.Default.QueueRate);
        if (burst is not null)
            ((JsonObject)(change["rate"] ??= new JsonObject()))["burst"] = burst;
        if (parsed.GetValue(Limit) is { Length: > 0 } limits)
            ((JsonObject)(change["defaults"] ??= new JsonObject()))["limits"] = limits is [None]
                ? null
                : new JsonArray([.. limits.Select(name => JsonValue.Create(name))]);
        return change;
    }

    private static JsonValue? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? JsonValue.Create(number) : null;

    private static JsonValue? Duration(string text) =>
        Durations.Parse(text) is { } value ? JsonValue.Create((long)value.TotalMilliseconds) : null;

    /// <summary>An option that sets one queue setting.</summary>
    /// <param name="Example">An example value for help and error messages.</param>
    /// <param name="Path">The slash-separated path of the value in the queue's JSON settings.</param>
    /// <param name="Read">Parses a value, and returns null if it is invalid.</param>
    private sealed record Setting(string Name, string Example, string Description, string Path, Func<string, JsonValue?> Read)
    {
        public Option<string?> Option { get; } = new(Name) { Description = Description, HelpName = Example };
    }
}
