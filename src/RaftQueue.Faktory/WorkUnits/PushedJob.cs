using System.Security.Cryptography;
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
    private readonly EnterpriseOptions _options;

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
        Queue = QueueNames.Validate(job.OptionalText("queue") ?? QueueNames.Default);
        _runAtMs = job.OptionalTimeMs("at");
        _priority = (long?)job.OptionalNumber("priority") switch
        {
            null or 0 => DefaultPriority,
            >= 1 and <= JobLimits.MaxPriority and var priority => (int)priority,
            _ => throw new FaktoryException($"priority must be from 1 to {JobLimits.MaxPriority}"),
        };
        _retries = (int)Math.Clamp(job.OptionalNumber("retry") ?? DefaultRetries, -1, MaxRetries);
        _options = EnterpriseOptions.Read(job);
        if (job.OptionalNumber("reserve_for") > Reservation.MaxSeconds)
            throw new FaktoryException("jobs cannot be reserved for more than one day");
    }

    public string Jid { get; }

    public byte[] Queue { get; }

    public bool IsUnique => _options.UniqueForMs > 0;

    /// <summary>Validates and converts a job from PUSH or PUSHB.</summary>
    /// <exception cref="FaktoryException">The job is invalid.</exception>
    public static PushedJob Read(JsonElement job, FaktoryLimits limits) =>
        job.ValueKind == JsonValueKind.Object
            ? new PushedJob(job, limits)
            : throw new FaktoryException("a job must be a JSON object");

    /// <summary>Adds the equivalent RaftQueue job.</summary>
    /// <param name="nowMs">The current Unix time.</param>
    /// <param name="isKeyStale">Whether the job's usual unique key is held by a job whose <c>unique_for</c> has elapsed.</param>
    public void AddTo(ref EnqueueBuilder builder, long nowMs, bool isKeyStale)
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
            ExpireAfterMs = _options.ExpiresAtMs is { } expiresAtMs
                ? Math.Clamp(expiresAtMs - Math.Max(_runAtMs ?? 0, nowMs), 0, JobLimits.MaxDurationMs)
                : null,
            UniqueKey = IsUnique ? UniqueKeyOf(isKeyStale ? nowMs / _options.UniqueForMs : null) : null,
            UniqueUntil = _options.UniqueUntil,
            OnConflict = ConflictChoice.Return,
        };
        builder.Add(job);
    }

    /// <summary>
    /// Returns the key of the job's type and arguments. The job store cannot release a key both at an event and after a time, so
    /// a job that finds a stale key takes one that includes the number of the current <c>unique_for</c> period instead.
    /// </summary>
    private byte[] UniqueKeyOf(long? period)
    {
        string hash = Convert.ToHexStringLower(SHA256.HashData([.. Encoding.UTF8.GetBytes(_type), 0, .. _arguments]));
        return Encoding.ASCII.GetBytes(
            period is null ? $"faktory:{hash}" : FormattableString.Invariant($"faktory:{hash}:{period}")
        );
    }
}
