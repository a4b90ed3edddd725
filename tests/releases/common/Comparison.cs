using System.Text.Json.Nodes;

namespace RaftQueue.Releases;

/// <summary>Compares a response with a saved one. It may have further fields, but every saved field must be equal.</summary>
/// <param name="isRestored">Whether the cluster was restored from a backup, which ends its leases.</param>
internal sealed class Comparison(Exchange saved, Exchange actual, bool isRestored = false)
{
    /// <summary>What a restore adds to each job's version, so that no version from after the backup is used again.</summary>
    private const long VersionGap = 1L << 32;

    private static readonly string[] ChangedInJobByExpiry =
    [
        "state",
        "lease",
        "version",
        "failures",
        "runAt",
        "error",
        "cancelRequested",
    ];

    public IEnumerable<string> Differences()
    {
        if (saved.Status != actual.Status)
            return [$"{saved.Request}: the status is {actual.Status} instead of {saved.Status}: {actual.Response}"];
        JsonNode? response = saved.Request.Path.StartsWith("/v1/audit", StringComparison.Ordinal)
            ? WithoutLaterEntries(actual.Response!)
            : actual.Response;
        return Compare(saved.Response, response);
    }

    /// <summary>The audit log has the newest entry first, and also records a restore and repeated requests.</summary>
    private JsonNode WithoutLaterEntries(JsonNode audit)
    {
        JsonNode copy = audit.DeepClone();
        JsonArray entries = copy["entries"]!.AsArray();
        entries.RemoveRange(0, Math.Max(0, entries.Count - saved.Response!["entries"]!.AsArray().Count));
        return copy;
    }

    private IEnumerable<string> Compare(JsonNode? expected, JsonNode? found) =>
        (expected, found) switch
        {
            (JsonObject fields, JsonObject others) => fields
                .Where(field => !IsExempt(fields, field.Key))
                .SelectMany(field => CompareField(field.Key, field.Value, others)),
            (JsonArray items, JsonArray others) when items.Count == others.Count => items.Zip(others, Compare).SelectMany(x => x),
            _ => JsonNode.DeepEquals(expected, found) ? [] : [Describe(expected, found)],
        };

    private IEnumerable<string> CompareField(string name, JsonNode? expected, JsonObject others)
    {
        if (!others.TryGetPropertyValue(name, out JsonNode? found))
            return [$"{saved.Request}: {others.GetPath()}.{name} is missing"];
        return name switch
        {
            "oldestReadyAgeMs" or "oldestGroupBlockedAgeMs" when (long)expected! > 0 => HasAged((long)found! - (long)expected!)
                ? []
                : [Describe(expected, found)],
            "at" when IsErrorOfPostponedRun(expected?.Parent) && string.CompareOrdinal((string?)found, (string?)expected) > 0 =>
            [],
            // An idempotency key returns its stored response.
            "version" when isRestored && saved.Request.IdempotencyKey is null => Compare((long)expected! + VersionGap, found),
            // These are the application's values, which must not gain a field either.
            "payload" or "result" or "progress" or "resumeState" or "headers" when !JsonNode.DeepEquals(expected, found) =>
            [
                Describe(expected, found),
            ],
            _ => Compare(expected, found),
        };
    }

    /// <summary>An age must have grown by the time between the two responses.</summary>
    private bool HasAged(long growthMs) =>
        growthMs >= actual.SentAtMs - saved.ReceivedAtMs && growthMs <= actual.ReceivedAtMs - saved.SentAtMs;

    private bool IsExempt(JsonObject owner, string field) =>
        (saved.Status >= 400 && field is "title" or "detail" && owner.ContainsKey("code"))
        || (isRestored && IsChangedByExpiry(owner, field));

    /// <summary>A schedule of version 5, which has a tag, tries a run again every second while its queue is full.</summary>
    private static bool IsErrorOfPostponedRun(JsonNode? error) =>
        error?.Parent is JsonObject schedule
        && schedule.ContainsKey("etag")
        && (bool?)schedule["paused"] == false
        && (string?)error["code"] == "queue_full";

    /// <summary>Whether a field of a leased job, of its queue or of its limit changes when the lease expires.</summary>
    private static bool IsChangedByExpiry(JsonObject owner, string field) =>
        (owner.ContainsKey("lease") && ChangedInJobByExpiry.Contains(field))
        || (field == "outcome" && (string?)owner[field] == "running")
        || ((long?)owner["counts"]?["leased"] > 0 && field is "counts" or "retrying" or "failedTotal" or "oldestReadyAgeMs")
        || (field == "running" && (long?)owner[field] > 0);

    private string Describe(JsonNode? expected, JsonNode? found) =>
        $"{saved.Request}: {expected?.GetPath()} is {Shorten(found)} instead of {Shorten(expected)}";

    private static string Shorten(JsonNode? value) => string.Concat((value?.ToJsonString() ?? "null").Take(300));
}
