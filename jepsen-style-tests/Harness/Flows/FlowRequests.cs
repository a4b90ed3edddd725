using System.Text.Json.Nodes;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Harness;

/// <summary>Encodes the writes of <see cref="FlowClient"/> as HTTP requests.</summary>
internal static class FlowRequests
{
    /// <summary>Longer than any run, so that the final listing contains every job.</summary>
    private const long KeepMs = 7L * 24 * 60 * 60 * 1000;

    /// <summary>So many attempts that lost leases never use them up.</summary>
    private const int MaxAttempts = 1000;

    public static RetryPolicy Retry { get; } = new(BackoffKind.Fixed, BaseMs: 100, MaxMs: 100, JitterPpm: 0);

    public static Dependency On(JobId job) =>
        new()
        {
            Sequence = job.Sequence,
            Slot = job.Slot,
            Shard = job.Shard.Value,
        };

    public static (string Path, JsonObject Body) Encode(Operation call)
    {
        if (call.Kind == OperationKind.Complete)
            return ($"/v1/jobs/{call.Job}/complete", new JsonObject { ["result"] = JsonNode.Parse(call.Result!) });
        if (call.Kind == OperationKind.Enqueue)
            return ($"/v1/queues/{call.Queue}/jobs", Job(call.Jobs[0]));
        var item = new JsonObject { ["token"] = call.Token };
        if (call.Result is { } result)
            item["result"] = JsonNode.Parse(result);
        if (call.Dead)
            item["dead"] = true;
        if (call.FollowUps.Count > 0)
            item["then"] = new JsonArray([.. call.FollowUps.Select(FollowUp)]);
        AddDependencies(item, call.DependsOn, call.RunsAfterFailure);
        string verb = call.Kind.ToString().ToLowerInvariant();
        return ($"/v1/leases/{verb}", new JsonObject { [$"{verb}s"] = new JsonArray(item) });
    }

    private static JsonObject Job(RequestedJob asked)
    {
        JsonObject job = Job(asked.Payload);
        if (asked.IsExternal)
            job["external"] = true;
        if (asked.Group is { } group)
            job["group"] = group;
        AddDependencies(job, asked.DependsOn, asked.RunsAfterFailure);
        return job;
    }

    private static JsonObject FollowUp(ModelFollowUp followUp, int position)
    {
        JsonObject job = Job(followUp.PayloadText);
        job["queue"] = followUp.Queue;
        job["ref"] = $"job{position}";
        AddDependencies(job, followUp.Job.DependsOn, followUp.Job.RunsAfterFailure);
        return job;
    }

    private static JsonObject Job(string payload) =>
        new()
        {
            ["payload"] = JsonNode.Parse(payload),
            ["maxAttempts"] = MaxAttempts,
            ["keepMs"] = KeepMs,
            ["retry"] = new JsonObject
            {
                ["backoff"] = "fixed",
                ["baseMs"] = Retry.BaseMs,
                ["maxMs"] = Retry.MaxMs,
                ["jitter"] = 0,
            },
        };

    private static void AddDependencies(JsonObject into, IReadOnlyList<Dependency> dependencies, bool runsAfterFailure)
    {
        if (dependencies.Count == 0)
            return;
        into["dependsOn"] = new JsonArray([.. dependencies.Select(one => JsonValue.Create(NameOf(one)))]);
        into["onDependencyFailure"] = runsAfterFailure ? "run" : "die";
    }

    private static string NameOf(Dependency one) =>
        one.Slot == 0 ? $"#job{one.EarlierJob}" : new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot).ToString();
}
