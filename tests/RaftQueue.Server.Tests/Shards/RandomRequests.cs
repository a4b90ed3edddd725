using System.Text.Json.Nodes;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>Generates one request of a random workload from a seed and the jobs that exist.</summary>
/// <remarks>
/// The outcome of a request must not depend on the order in which messages from different shards arrive. Therefore, each dead
/// letter queue has one source, and jobs with dependencies do not compete for groups, permits or keys that a retry acquires.
/// Every duration ends a few seconds after a step, which leaves time for idle permits to return to their shard before the next
/// step.
/// </remarks>
internal sealed class RandomRequests(ObservedNode node, int seed, int step)
{
    public const int Shards = 4;
    public const long StepMs = 60_000;
    public const int LargeResultBytes = 80_000;

    /// <summary>One queue in each shard, and a second queue in the last.</summary>
    public static readonly string[] Queues =
    [
        .. Enumerable.Range(0, Shards).Select(shard => VirtualNode.QueueIn(shard, Shards)),
        VirtualNode.QueueIn(Shards - 1, Shards, "r"),
    ];

    public static readonly string[] Schedules = ["hourly", "nightly"];
    public static readonly string[] Limits = ["api", "db"];

    private readonly Choices _choices = new(seed);
    private int _jobs;

    public (string Request, JsonNode? Body) Next() =>
        _choices.Below(114) switch
        {
            < 27 => Enqueue(),
            < 42 => Lease(),
            < 66 => Finish(),
            < 71 when AnyJob() is { } job => ($"DELETE /v1/jobs/{job}", null),
            < 78 when AnyJob("dead", "cancelled", "succeeded") is { } job => ($"POST /v1/jobs/{job}/retry", new JsonObject()),
            < 85 => Bulk(),
            < 88 => ($"POST /v1/queues/{AnyQueue()}/{_choices.Of("purge", "purge", "redrive")}", new JsonObject()),
            < 90 => ($"DELETE /v1/queues/{AnyQueue()}{_choices.Of("", "?force=true", "?force=true")}", null),
            < 93 => ConfigureQueue(_choices.Below(Queues.Length)),
            < 95 => ConfigureLimit(_choices.Of(Limits)),
            < 99 when AnyJob() is { } job => ($"GET /v1/jobs/{job}/flow", null),
            < 101 when AnyJob() is { } job => ($"PATCH /v1/jobs/{job}", new JsonObject { ["delayMs"] = Duration(1, 4) }),
            < 102 => ($"POST /v1/queues/{AnyQueue()}/{_choices.Of("pause", "resume")}", new JsonObject()),
            < 108 when AnyExternal() is { } job => Complete(job),
            _ => ConfigureSchedule(_choices.Of(Schedules)),
        };

    public (string Request, JsonNode? Body) ConfigureQueue(int index)
    {
        var settings = new JsonObject { ["groupConcurrency"] = _choices.Of(1, 1, 2) };
        if (!_choices.OneIn(4))
            settings["deadLetterQueue"] = Queues[(index + 1) % Queues.Length];
        if (_choices.OneIn(6))
            settings["maxJobs"] = 3;
        return ($"PUT /v1/queues/{Queues[index]}", settings);
    }

    /// <summary>
    /// Sets a cluster-wide limit. Limits stay set, because jobs that are leased before count only in their shard.
    /// </summary>
    public (string Request, JsonNode? Body) ConfigureLimit(string name) =>
        ($"PUT /v1/limits/{name}", new JsonObject { ["concurrency"] = _choices.Of(1, 2, 3), ["scope"] = "cluster" });

    private (string, JsonNode?) ConfigureSchedule(string name)
    {
        if (_choices.OneIn(3))
        {
            return _choices.OneIn(4)
                ? ($"DELETE /v1/schedules/{name}", null)
                : ($"POST /v1/schedules/{name}/{_choices.Of("pause", "resume", "run")}", new JsonObject());
        }

        var job = new JsonObject
        {
            ["payload"] = name,
            ["maxAttempts"] = 1,
            ["keepMs"] = Duration(2),
        };
        var schedule = new JsonObject
        {
            ["everyMs"] = _choices.Of(4, 4, 7) * StepMs,
            ["queue"] = AnyQueue(),
            ["job"] = job,
        };
        return ($"PUT /v1/schedules/{name}", schedule);
    }

    private (string, JsonNode?) Enqueue()
    {
        string queue = AnyQueue();
        if (!_choices.OneIn(3))
            return ($"POST /v1/queues/{queue}/jobs", NewJob(queue, AnyDependencies(), isFollowUp: false, mayHaveKey: true));
        string[] dependencies = AnyDependencies();
        int count = dependencies.Length > 0 ? _choices.Of(2, 3, 12) : _choices.Of(2, 3);
        JsonNode[] jobs = [.. Enumerable.Range(0, count).Select(i => NewJob(queue, dependencies, isFollowUp: false, i == 0))];
        return ($"POST /v1/queues/{queue}/jobs", new JsonObject { ["jobs"] = new JsonArray(jobs) });
    }

    private JsonObject NewJob(string queue, string[] dependencies, bool isFollowUp, bool mayHaveKey)
    {
        var job = new JsonObject
        {
            ["payload"] = $"j{step}.{_jobs++}",
            ["maxAttempts"] = _choices.Of(1, 1, 2),
            ["retry"] = new JsonObject
            {
                ["backoff"] = "fixed",
                ["baseMs"] = Duration(1),
                ["jitter"] = 0,
            },
            ["keepMs"] = dependencies.Length == 0 && _choices.OneIn(6) ? 0 : Duration(2, 8, 30),
            ["keepDeadMs"] = Duration(2, 8, 30),
        };
        if (_choices.OneIn(8))
            job[_choices.Of("delayMs", "expireAfterMs")] = Duration(1, 4);
        if (mayHaveKey && _choices.OneIn(3))
            job["unique"] = AnyKey(dependencies.Length > 0, isFollowUp);
        if (dependencies.Length > 0)
        {
            job["dependsOn"] = new JsonArray([.. dependencies.Select(name => (JsonNode)name)]);
            job["onDependencyFailure"] = _choices.Of("die", "die", "run");
            return job;
        }

        if (_choices.OneIn(5) && !(isFollowUp && (string?)job["unique"]?["onConflict"] == "replace"))
            job["external"] = true;
        if (_choices.OneIn(4))
            job["group"] = $"from-{queue}";
        if (_choices.OneIn(4))
            job["limits"] = new JsonArray(_choices.Of(Limits));
        return job;
    }

    /// <summary>
    /// A follow-up for another shard cannot be rejected. As documented, <c>reject</c> then acts as <c>return</c>, and an
    /// impossible replacement becomes a dead job.
    /// </summary>
    private JsonObject AnyKey(bool hasDependencies, bool isFollowUp)
    {
        var unique = new JsonObject
        {
            ["key"] = hasDependencies ? "dependent" : "independent",
            ["until"] = hasDependencies ? "window" : _choices.Of("finished", "leased", "window"),
            ["onConflict"] = _choices.Of(
                "return",
                isFollowUp && hasDependencies ? "return" : "replace",
                isFollowUp ? "return" : "reject"
            ),
        };
        if ((string?)unique["until"] == "window")
            unique["windowMs"] = Duration(5, 20);
        return unique;
    }

    /// <summary>Picks up to two jobs, of which only the first may have failed, because the first failure decides.</summary>
    private string[] AnyDependencies() =>
        _choices.Below(5) switch
        {
            0 or 1 => [],
            2 or 3 => [.. new[] { AnyJob() }.OfType<string>()],
            _ => [.. new[] { AnyJob(), AnyJob("ready", "leased", "succeeded") }.OfType<string>().Distinct()],
        };

    private (string, JsonNode?) Lease()
    {
        string queue = AnyJob("ready") is { } job ? (string)node.Jobs[job]["queue"]! : AnyQueue();
        var lease = new JsonObject
        {
            ["queues"] = new JsonArray(queue),
            ["maxJobs"] = 1_000,
            ["leaseMs"] = Duration(2, 6, 20),
        };
        return ("POST /v1/leases", lease);
    }

    private (string, JsonNode?) Finish()
    {
        string[] everLeased = [.. node.Leased];
        if ((_choices.OneIn(10) && everLeased.Length > 0 ? _choices.Of(everLeased) : AnyJob("leased")) is not { } job)
            return Lease();
        string verb = _choices.Of("ack", "ack", "ack", "nack", "nack", "nack", "release", "release", "release", "reschedule");
        var item = new JsonObject { ["token"] = $"{job}.token" };
        if (verb == "ack")
            item["result"] = $"result {step}".PadRight(_choices.Of(0, LargeResultBytes), 'x');
        if (verb == "nack")
            item["dead"] = _choices.OneIn(2);
        if (verb == "reschedule")
            item["delayMs"] = Duration(1);
        if (verb is "nack" or "release" && _choices.OneIn(2))
            item["resumeState"] = step;
        if (verb == "release" && node.Jobs.TryGetValue(job, out JsonNode? released) && !Competes(released))
            AddWait(item, (string)released["queue"]!);
        else if (_choices.OneIn(3))
            item["then"] = new JsonArray([.. Enumerable.Range(0, _choices.Of(1, 2, 3)).Select(i => FollowUp(job, i == 0))]);
        return ($"POST /v1/leases/{verb}", new JsonObject { [$"{verb}s"] = new JsonArray(item) });
    }

    private static bool Competes(JsonNode job) => (job["group"] ?? job["limits"] ?? job["uniqueKey"]) is not null;

    /// <summary>
    /// Waits for a child, which is joined by a job in any queue, or for any job, which is valid only if it is external.
    /// </summary>
    private void AddWait(JsonObject release, string queue)
    {
        release["onDependencyFailure"] = _choices.Of("die", "run");
        if (_choices.OneIn(2) && (_choices.OneIn(5) ? AnyJob() : AnyExternal()) is { } awaited)
        {
            release["dependsOn"] = new JsonArray(awaited);
            return;
        }

        JsonObject child = NewJob(queue, [], isFollowUp: true, mayHaveKey: false);
        (child["queue"], child["ref"]) = (queue, "child");
        JsonObject join = NewJob(queue, ["#child"], isFollowUp: true, mayHaveKey: false);
        join["queue"] = AnyQueue();
        (release["then"], release["dependsOn"]) = (new JsonArray(child, join), new JsonArray("#child"));
    }

    private (string, JsonNode?) Complete(string job) =>
        ($"POST /v1/jobs/{job}/complete", new JsonObject { [_choices.Of("result", "error")] = "event" });

    private string? AnyExternal() =>
        node.Jobs.Where(job => job.Value["external"] is not null).ToArray() is { Length: > 0 } jobs
            ? _choices.Of(jobs).Key
            : null;

    /// <summary>The dependencies of a follow-up exist, because only those in the same shard are checked in advance.</summary>
    private JsonObject FollowUp(string parent, bool mayHaveKey)
    {
        string queue = AnyQueue();
        string? dependency = _choices.Of(null, parent, AnyJob("ready", "succeeded", "dead"));
        bool exists = dependency is not null && node.Jobs.TryGetValue(dependency, out JsonNode? job) && job["movedTo"] is null;
        JsonObject followUp = NewJob(queue, exists ? [dependency!] : [], isFollowUp: true, mayHaveKey);
        followUp["queue"] = queue;
        return followUp;
    }

    private (string, JsonNode?) Bulk()
    {
        string action = _choices.Of("cancel", "retry", "delete", "delete", "move", "move");
        var bulk = new JsonObject { ["action"] = action };
        if (action == "move")
            bulk["to"] = AnyQueue();
        // Without a queue, the order in which moved jobs arrive from different shards is open.
        if (action != "move" && _choices.OneIn(3))
            (bulk["filter"], bulk["all"]) = (new JsonObject(), true);
        else
            bulk["filter"] = new JsonObject { ["queue"] = _choices.Of([.. Queues.Except([(string?)bulk["to"]])]) };
        return ("POST /v1/jobs/bulk", bulk);
    }

    private string AnyQueue() => _choices.Of(Queues);

    /// <summary>Picks a job in one of the states, or in any state. It prefers jobs that others depend on.</summary>
    private string? AnyJob(params string[] states)
    {
        KeyValuePair<string, JsonNode>[] jobs =
        [
            .. node.Jobs.Where(job => states.Length == 0 || states.Contains((string?)job.Value["state"])),
        ];
        if (_choices.OneIn(2) && Array.FindAll(jobs, job => job.Value["dependents"] is not null) is { Length: > 0 } awaited)
            jobs = awaited;
        return jobs.Length == 0 ? null : _choices.Of(jobs).Key;
    }

    private long Duration(params int[] steps) => (_choices.Of(steps) * StepMs) + 7_000;
}
