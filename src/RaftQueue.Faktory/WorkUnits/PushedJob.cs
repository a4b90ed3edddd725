using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Faktory.WorkUnits;

/// <summary>A job that a Faktory client has pushed.</summary>
internal sealed class PushedJob
{
    private const int MinJidCharacters = 8;
    private const int MaxTypeCharacters = 128;
    private const int DefaultPriority = 5;
    private const int DefaultRetries = 25;
    private const int MaxRetries = 999_999;

    /// <summary>
    /// The retry backoff of pushed jobs. As in Faktory, 25 retries span three weeks, so that an outage of several days loses no
    /// jobs.
    /// </summary>
    private static readonly RetryPolicy Backoff = new(
        BackoffKind.Exponential,
        BaseMs: 15_000,
        MaxMs: 40 * 3_600_000,
        JitterPpm: 200_000
    );

    private readonly string _type;
    private readonly byte[] _arguments;
    private readonly byte[] _preservedFields;
    private readonly long? _runAtMs;
    private readonly int _priority;
    private readonly int _retries;

    private PushedJob(JsonElement job, FaktoryLimits limits)
    {
        Jid = job.Text("jid") is { Length: >= MinJidCharacters } jid
            ? jid
            : throw new FaktoryException($"jobs must have a jid of {MinJidCharacters} characters or more");
        _type = job.Text("jobtype") is { Length: > 0 and <= MaxTypeCharacters } type
            ? type
            : throw new FaktoryException($"jobs must have a jobtype of 1 to {MaxTypeCharacters} characters");
        if (!job.TryGetProperty("args", out JsonElement arguments) || arguments.ValueKind != JsonValueKind.Array)
            throw new FaktoryException("jobs must have an args array");
        _arguments = Encoding.UTF8.GetBytes(arguments.GetRawText());
        if (_arguments.Length > limits.ArgumentBytes)
            throw new FaktoryException($"the args have {_arguments.Length} bytes; the limit is {limits.ArgumentBytes}");
        _preservedFields = PreservedFields.Of(job);
        Queue = QueueNames.Validate(job.Text("queue") is { Length: > 0 } queue ? queue : QueueNames.Default);
        _runAtMs = ReadTime(job);
        _priority = Number(job, "priority") is >= 1 and <= JobLimits.MaxPriority and var priority
            ? (int)priority
            : DefaultPriority;
        _retries = (int)Math.Clamp(Number(job, "retry") ?? DefaultRetries, -1, MaxRetries);
        if (Number(job, "reserve_for") > Reservation.MaxSeconds)
            throw new FaktoryException("jobs cannot be reserved for more than one day");
    }

    public string Jid { get; }

    public byte[] Queue { get; }

    /// <summary>Validates and converts a job from PUSH or PUSHB.</summary>
    /// <exception cref="FaktoryException">The job is invalid.</exception>
    public static PushedJob Read(JsonElement job, FaktoryLimits limits) =>
        job.ValueKind == JsonValueKind.Object
            ? new PushedJob(job, limits)
            : throw new FaktoryException("a job must be a JSON object");

    /// <summary>Adds the equivalent RaftQueue job.</summary>
    public void AddTo(ref EnqueueBuilder builder)
    {
        using var content = new PooledBuffer();
        int start = JobContent.Begin(content);
        JobContent.Add(content, start, ContentField.Type).WriteString(_type);
        MessagePackWriter headers = JobContent.Add(content, start, ContentField.Headers);
        headers.WriteMapHeader(1);
        headers.WriteString(PreservedFields.Header);
        headers.WriteString(_preservedFields);
        var job = new JobSpec
        {
            PayloadKind = PayloadKind.Json,
            Payload = _arguments,
            Content = JobContent.End(content, start),
            Priority = _priority,
            RunAtMs = _runAtMs,
            MaxAttempts = Math.Max(_retries, 0) + 1,
            Retry = Backoff,
            // In Faktory, a failed job with "retry": 0 is discarded, and one with "retry": -1 is retained as dead.
            KeepDeadMs = _retries == 0 ? 0 : null,
        };
        builder.Add(job);
    }

    /// <summary>
    /// Reads a numeric field as an integer, also accepting a form such as 5.0. Returns null if the field is missing or null.
    /// </summary>
    private static long? Number(JsonElement job, string name)
    {
        if (!job.TryGetProperty(name, out JsonElement value) || value.ValueKind == JsonValueKind.Null)
            return null;
        return
            value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out double number) && Math.Abs(number) < long.MaxValue
            ? (long)number
            : throw new FaktoryException($"{name} must be a number");
    }

    private static long? ReadTime(JsonElement job)
    {
        if (job.Text("at") is not { Length: > 0 } text)
            return null;
        // Reject a timestamp without a UTC offset, because it is ambiguous.
        return job.GetProperty("at").TryGetDateTime(out DateTime at) && at.Kind != DateTimeKind.Unspecified
            ? Math.Clamp(new DateTimeOffset(at.ToUniversalTime()).ToUnixTimeMilliseconds(), 0, JobLimits.MaxTimeMs)
            : throw new FaktoryException($"invalid timestamp for 'at': '{text}'");
    }
}
