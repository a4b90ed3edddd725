using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>
/// Converts a job in the API's JSON format to the reference model's types. A payload of <c>null</c> counts as no payload.
/// </summary>
internal static class HttpJob
{
    /// <summary>Returns all fields of a job in a response, for comparison with <see cref="ModelJob.Snapshot"/>.</summary>
    /// <param name="job">The job. In the response to an enqueue, it has no payload, tags or headers.</param>
    /// <param name="worker">The worker that holds the lease, for a lease response, which omits the worker's name.</param>
    public static JobDetails AllFields(JsonElement job, string? worker = null)
    {
        (PayloadKind kind, string? payload) = Payload(job);
        return new JobDetails
        {
            Sequence = Id(job).Sequence,
            Queue = job.GetProperty("queue").GetString()!,
            Content = Content(job),
            State = State(job),
            Reason = Reason(job),
            Priority = job.GetProperty("priority").GetInt32(),
            Attempt = job.GetProperty("attempt").GetInt64(),
            MaxAttempts = job.GetProperty("maxAttempts").GetInt64(),
            Failures = job.TryGetProperty("failures", out JsonElement failures) ? failures.GetInt64() : 0,
            Runs = job.GetProperty("runs").GetInt64(),
            Version = job.GetProperty("version").GetInt64(),
            CreatedAt = Time(job, "createdAt"),
            RunAt = Time(job, "runAt"),
            StartedAt = TimeIfAny(job, "startedAt"),
            FinishedAt = TimeIfAny(job, "finishedAt"),
            UniqueKey = Text(job, "uniqueKey"),
            PayloadKind = kind,
            Payload = payload,
            ContentType = Text(job, "contentType"),
            Result = Json(job, "result"),
            Progress = Json(job, "progress"),
            Error = Text(job, "error"),
            CancelRequested = job.TryGetProperty("cancelRequested", out JsonElement requested) && requested.GetBoolean(),
            Attempts = string.Join(';', job.GetProperty("attempts").EnumerateArray().Select(Attempt)),
            Lease = job.TryGetProperty("lease", out JsonElement lease)
                ? $"{worker ?? Text(lease, "worker")}/{lease.GetProperty("fence").GetUInt64()}/{Time(lease, "expiresAt")}"
                : null,
            Origin = Reference(job, "origin"),
            MovedTo = Reference(job, "movedTo"),
            Group = Text(job, "group"),
        };
    }

    public static JobSnapshot Snapshot(ReadOnlyMemory<byte> job)
    {
        using JsonDocument document = JsonDocument.Parse(job);
        return Snapshot(document.RootElement);
    }

    public static JobSnapshot Snapshot(JsonElement job) =>
        new(
            State(job),
            Reason(job),
            job.GetProperty("version").GetInt64(),
            Payload(job).Text ?? "",
            job.GetProperty("attempt").GetInt64(),
            Time(job, "runAt"),
            TimeIfAny(job, "finishedAt"),
            [
                .. job.GetProperty("attempts")
                    .EnumerateArray()
                    .Select(attempt => new SeenAttempt(Text(attempt, "worker") ?? "", Outcome(attempt))),
            ]
        )
        {
            Result = Json(job, "result"),
            Parent = job.TryGetProperty("parent", out _) ? Id(job, "parent") : null,
        };

    public static Grant Grant(JsonElement job, long leaseMs)
    {
        JsonElement lease = job.GetProperty("lease");
        return new Grant(
            Id(job),
            lease.GetProperty("fence").GetUInt64(),
            job.GetProperty("queue").GetString()!,
            Payload(job).Text ?? "",
            Time(job, "runAt"),
            job.GetProperty("attempt").GetInt64(),
            job.GetProperty("version").GetInt64(),
            Time(lease, "expiresAt"),
            leaseMs
        )
        {
            Dependencies = job.TryGetProperty("dependencies", out JsonElement all)
                ? [.. all.EnumerateArray().Select(Dependency)]
                : [],
        };
    }

    public static JobId Id(JsonElement of, string name = "id") =>
        JobId.TryParse(Encoding.ASCII.GetBytes(of.GetProperty(name).GetString()!), out JobId id)
            ? id
            : throw new FormatException($"invalid job id: {of.GetProperty(name)}");

    /// <summary>Reads a timestamp as Unix ms.</summary>
    public static long Time(JsonElement of, string name) =>
        DateTimeOffset.Parse(of.GetProperty(name).GetString()!, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static SeenDependency Dependency(JsonElement one) =>
        new(Id(one), one.TryGetProperty("state", out _) ? State(one) : null, Json(one, "result"));

    private static long? TimeIfAny(JsonElement of, string name) => of.TryGetProperty(name, out _) ? Time(of, name) : null;

    private static string? Text(JsonElement of, string name) =>
        of.TryGetProperty(name, out JsonElement text) ? text.GetString() : null;

    private static string? Reference(JsonElement of, string name) =>
        of.TryGetProperty(name, out JsonElement job) ? ViewText.Reference(Id(job).Sequence, Text(job, "queue")) : null;

    private static string? Json(JsonElement of, string name) =>
        of.TryGetProperty(name, out JsonElement json) ? json.GetRawText() : null;

    private static string Content(JsonElement job)
    {
        var content = new ModelMap();
        foreach (ContentField field in ContentField.All)
        {
            if (!job.TryGetProperty(field.Name, out JsonElement value))
                continue;
            content.Set(
                field.Name,
                field.Kind switch
                {
                    ContentKind.Text => value.GetString(),
                    ContentKind.List => value.EnumerateArray().Select(text => text.GetString()!).ToArray(),
                    _ => ModelMap.OfPairs([
                        .. value.EnumerateObject().SelectMany(pair => new[] { pair.Name, pair.Value.GetString()! }),
                    ]),
                }
            );
        }

        return PlainContent.Text(content);
    }

    private static (PayloadKind Kind, string? Text) Payload(JsonElement job)
    {
        if (job.TryGetProperty("payloadBase64", out JsonElement bytes))
            return (PayloadKind.Bytes, ViewText.PayloadText(PayloadKind.Bytes, bytes.GetBytesFromBase64()));
        return job.TryGetProperty("payload", out JsonElement payload) && payload.ValueKind != JsonValueKind.Null
            ? (PayloadKind.Json, payload.GetRawText())
            : (PayloadKind.None, null);
    }

    private static string Attempt(JsonElement attempt) =>
        ViewText.Attempt(
            attempt.GetProperty("attempt").GetInt64(),
            Text(attempt, "worker"),
            Time(attempt, "startedAt"),
            TimeIfAny(attempt, "endedAt"),
            Outcome(attempt),
            Text(attempt, "error") ?? Text(attempt, "reason"),
            attempt.TryGetProperty("count", out JsonElement count) ? count.GetInt32() : 1
        );

    private static JobState State(JsonElement job) =>
        Enum.Parse<JobState>(job.GetProperty("state").GetString()!, ignoreCase: true);

    private static JobReason Reason(JsonElement job) =>
        Text(job, "reason") is { } reason ? Enum.Parse<JobReason>(reason, ignoreCase: true) : JobReason.None;

    private static AttemptOutcome Outcome(JsonElement attempt) =>
        Enum.Parse<AttemptOutcome>(attempt.GetProperty("outcome").GetString()!, ignoreCase: true);
}
