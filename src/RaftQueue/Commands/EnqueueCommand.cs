using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Lines;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Enqueues one job, or one job for each line of standard input.</summary>
internal static class EnqueueCommand
{
    private static readonly Argument<string> Queue = new("QUEUE")
    {
        Description = "The queue. It is created if it does not exist.",
    };

    private static readonly Argument<string?> Payload = new("PAYLOAD")
    {
        Description = "The payload as JSON. Default: null. Use - to enqueue one job for each nonblank line of standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    internal static readonly Option<bool> Text = new("--text")
    {
        Description = "Treat the payload as a plain string instead of JSON.",
    };

    internal static readonly Option<TimeSpan?> Delay = Durations.Option("--delay", "5m", "Make the job due after this delay.");

    private static readonly Option<DateTimeOffset?> RunAt = Times.Option(
        "--run-at",
        "Make the job due at this time (RFC 3339; UTC if there is no offset)."
    );

    internal static readonly Option<int?> Priority = new("--priority")
    {
        Description = "Priority from 0 to 9. Higher priorities run first.",
        HelpName = "N",
    };

    private static readonly Option<string?> UniqueKey = new("--unique-key")
    {
        Description = "Deduplication key. At most one unfinished job in the queue can have this key.",
        HelpName = "KEY",
    };

    private static readonly Option<bool> Replace = new("--replace")
    {
        Description = "Replace the waiting job with the same --unique-key. If that job has started, enqueue a new one.",
    };

    private static readonly Option<TimeSpan?> MaxDelay = Durations.Option(
        "--max-delay",
        "1m",
        "With --replace, make the job due no later than this long after it was first enqueued."
    );

    private static readonly Option<string?> Group = new("--group")
    {
        Description = "The job's group. Jobs in the same group run one at a time, in order.",
        HelpName = "NAME",
    };

    private static readonly Option<string[]> Limits = new("--limit")
    {
        Description = "A named limit that applies to the job. Can be repeated.",
        HelpName = "NAME",
    };

    private static readonly Option<string[]> DependsOn = new("--depends-on")
    {
        Description = "The id of a job that must succeed first. Can be repeated.",
        HelpName = "ID",
    };

    private static readonly Option<bool> External = new("--external")
    {
        Description = "Enqueue a job that no worker runs. It waits for 'raftqueue job complete'.",
    };

    private static readonly Option<TimeSpan?> ExpireAfter = Durations.Option(
        "--expire-after",
        "7d",
        "Make the job dead if it has not started this long after it is due. With --external, this is the timeout."
    );

    internal static readonly Option<string?> Type = new("--type") { Description = "The job type.", HelpName = "TYPE" };

    private static readonly Option<string[]> Tags = new("--tag")
    {
        Description = "A tag for the job. Can be repeated.",
        HelpName = "TAG",
    };

    internal static readonly Option<int?> MaxAttempts = new("--max-attempts")
    {
        Description = "Maximum number of attempts before the job is marked dead.",
        HelpName = "N",
    };

    private static readonly Option<long> Skip = new("--skip")
    {
        Description = "With -, skip this many input lines, to resume after a failure.",
        HelpName = "N",
    };

    private static readonly Option<string?> IdempotencyKey = new("--idempotency-key")
    {
        Description =
            "Makes retries safe: repeating the command with the same key enqueues no duplicates. "
            + "The cluster retains a key for an hour by default, and for at least five minutes.",
        HelpName = "KEY",
    };

    private static readonly Option<TimeSpan?> Wait = Durations.Option(
        "--wait",
        "30s",
        "How long to wait for space if the queue is full and has onFull: wait. Default: 10s. Maximum: 1m."
    );

    public static Command Build() =>
        ClientCommand.Build(
            "enqueue",
            "Enqueue a job, or one job per line of standard input.",
            [
                Queue,
                Payload,
                Text,
                Delay,
                RunAt,
                Priority,
                UniqueKey,
                Replace,
                MaxDelay,
                Group,
                Limits,
                DependsOn,
                External,
                ExpireAfter,
                Type,
                Tags,
                MaxAttempts,
                Skip,
                IdempotencyKey,
                Wait,
            ],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        NewJob template = Template(parsed);
        string? payload = parsed.GetValue(Payload);
        string queue = parsed.GetValue(Queue)!;
        string? key = parsed.GetValue(IdempotencyKey);
        if (payload == "-")
        {
            if (template.Unique is not null)
                throw new UsageException(
                    "--unique-key cannot be used with -, because all lines would be deduplicated into one job."
                );
            var lines = new LineEnqueue(
                run.Client,
                queue,
                template,
                parsed.GetValue(Text),
                run.IsJson,
                key,
                parsed.GetValue(Wait)
            );
            return await lines.RunAsync(Console.OpenStandardInput(), parsed.GetValue(Skip));
        }

        NewJob job = payload is null ? template : template with { Payload = Parse(payload, parsed.GetValue(Text)) };
        Write(
            await run.Client.EnqueueAsync(queue, job, new() { IdempotencyKey = key, WaitForCapacity = parsed.GetValue(Wait) }),
            run.IsJson
        );
        return ExitCode.Success;
    }

    /// <summary>Prints one line for an enqueued job.</summary>
    public static void Write(EnqueuedJob job, bool json)
    {
        bool? replaced = job.Duplicate ? job.Replaced : null;
        if (json)
            JsonLine.Write(
                new JsonObject
                {
                    ["id"] = job.Id,
                    ["state"] = job.State.ToString().ToLowerInvariant(),
                    ["duplicate"] = job.Duplicate ? true : (bool?)null,
                    ["replaced"] = replaced,
                }
            );
        else
            Console.Out.WriteLine(job.Id + (job.Duplicate ? " duplicate" : "") + (replaced == true ? ", replaced" : ""));
    }

    private static NewJob Template(ParseResult parsed)
    {
        if (parsed.GetValue(Delay) is not null && parsed.GetValue(RunAt) is not null)
            throw new UsageException("--delay and --run-at cannot be used together.");
        if (parsed.GetValue(External) && parsed.GetValue(DependsOn) is { Length: > 0 })
            throw new UsageException("--external and --depends-on cannot be used together.");
        if (parsed.GetValue(Skip) < 0)
            throw new UsageException($"--skip is {parsed.GetValue(Skip)}; it must be at least 0.");
        return new NewJob
        {
            Delay = parsed.GetValue(Delay),
            RunAt = parsed.GetValue(RunAt),
            Priority = parsed.GetValue(Priority),
            Group = parsed.GetValue(Group),
            Limits = parsed.GetValue(Limits) is { Length: > 0 } limits ? limits : null,
            DependsOn = parsed.GetValue(DependsOn) is { Length: > 0 } others ? others : null,
            External = parsed.GetValue(External),
            ExpireAfter = parsed.GetValue(ExpireAfter),
            Type = parsed.GetValue(Type),
            Source = $"raftqueue {Primitives.Release.Version}",
            MaxAttempts = parsed.GetValue(MaxAttempts),
            Tags = parsed.GetValue(Tags) is { Length: > 0 } tags ? tags : null,
            Unique = ParseUnique(parsed),
        };
    }

    private static UniqueOptions? ParseUnique(ParseResult parsed) =>
        (parsed.GetValue(UniqueKey), parsed.GetValue(Replace), parsed.GetValue(MaxDelay)) switch
        {
            (_, false, not null) => throw new UsageException("--max-delay requires --replace."),
            (null, true, _) => throw new UsageException("--replace requires --unique-key."),
            (null, _, _) => null,
            ({ } key, false, _) => new UniqueOptions(key),
            // Cluster version 4 would drop the latest version if a running job still held the key.
            ({ } key, true, var maxDelay) => new UniqueOptions(key)
            {
                Until = UniqueUntil.Leased,
                OnConflict = UniqueConflict.Replace,
                MaxDelay = maxDelay,
            },
        };

    internal static JsonText Parse(string payload, bool text)
    {
        // A shell keeps the byte order mark of a file in "$(cat FILE)".
        payload = payload.TrimStart('\uFEFF');
        try
        {
            return text ? JsonText.FromString(payload) : JsonText.Parse(payload);
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException)
        {
            throw new UsageException($"PAYLOAD is not valid JSON ({exception.Message}); use --text to send it as a string.");
        }
    }
}
