using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A queue's default job options and lease duration. They are encoded as a map with <c>contentType, priority, delayMs,
/// maxAttempts, retry { backoff, baseMs, maxMs, jitterPpm }, expireAfterMs, keepMs, keepDeadMs, leaseMs, timeoutMs, group,
/// limits</c> and the names of <see cref="ContentField"/>s. A null or empty property is not set.
/// </summary>
public sealed class JobDefaults
{
    public static JobDefaults None { get; } = new();

    /// <summary>The default job content, such as tags and headers, in the encoding of <see cref="JobContent"/>.</summary>
    public byte[] Content { get; private set; } = [];

    public byte[] ContentType { get; private set; } = [];

    public int? Priority { get; private set; }

    public long? DelayMs { get; private set; }

    public int? MaxAttempts { get; private set; }

    public RetryPolicy? Retry { get; private set; }

    public long? ExpireAfterMs { get; private set; }

    public long? KeepMs { get; private set; }

    public long? KeepDeadMs { get; private set; }

    public long? LeaseMs { get; private set; }

    public long? TimeoutMs { get; private set; }

    public byte[] Group { get; private set; } = [];

    /// <summary>
    /// The named limits that every job of the queue needs, in the encoding of <see cref="LimitNames"/>. They apply at
    /// lease time and are not copied to jobs.
    /// </summary>
    public byte[] Limits { get; private set; } = [];

    public static bool TryRead(ref MessagePackReader reader, out JobDefaults defaults)
    {
        defaults = new JobDefaults();
        using var content = new PooledBuffer();
        int start = JobContent.Begin(content);
        if (!reader.TryReadMapHeader(out int count))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadText(out string? name))
                return false;
            if (reader.TryReadNil())
                continue;
            if (ContentField.Named(name!) is { } field)
            {
                if (!reader.TryReadContentValue(field, out ReadOnlySpan<byte> value))
                    return false;
                JobContent.Add(content, start, field).WriteRaw(value);
            }
            else if (!defaults.TryReadField(name!, ref reader))
            {
                return false;
            }
        }

        defaults.Content = JobContent.End(content, start).ToArray();
        return true;
    }

    /// <summary>
    /// Fills in the options that the job does not specify. Afterwards the job's content may point into
    /// <paramref name="content"/>.
    /// </summary>
    internal void ApplyTo(ref JobSpec job, PooledBuffer content)
    {
        job.ProducerSettings =
            (job.MaxAttempts is null ? ProducerSettings.None : ProducerSettings.MaxAttempts)
            | (job.Retry is null ? ProducerSettings.None : ProducerSettings.Retry)
            | (job.TimeoutMs is null ? ProducerSettings.None : ProducerSettings.Timeout)
            | (job.KeepMs is null ? ProducerSettings.None : ProducerSettings.Keep)
            | (job.KeepDeadMs is null ? ProducerSettings.None : ProducerSettings.KeepDead)
            | (job.Group.IsEmpty ? ProducerSettings.None : ProducerSettings.Group)
            | (job.Priority is null ? ProducerSettings.None : ProducerSettings.Priority);
        job.Content = JobContent.Merge(job.Content, Content, content);
        if (job.ContentType.IsEmpty && job.PayloadKind == PayloadKind.Bytes)
            job.ContentType = ContentType;
        if (job.RunAtMs is null)
            job.DelayMs ??= DelayMs;
        if (job.Group.IsEmpty)
            job.Group = Group;
        job.Priority ??= Priority;
        job.MaxAttempts ??= MaxAttempts;
        job.Retry ??= Retry;
        job.ExpireAfterMs ??= ExpireAfterMs;
        job.KeepMs ??= KeepMs;
        job.KeepDeadMs ??= KeepDeadMs;
        job.TimeoutMs ??= TimeoutMs;
    }

    private bool TryReadField(string name, ref MessagePackReader reader)
    {
        ReadOnlySpan<byte> bytes;
        long milliseconds;
        switch (name)
        {
            case "contentType" when reader.TryReadStringOrNil(JobLimits.MaxContentTypeBytes, out bytes):
                ContentType = bytes.ToArray();
                break;
            case "group" when reader.TryReadStringOrNil(JobLimits.MaxGroupBytes, out bytes):
                Group = bytes.ToArray();
                break;
            case "limits" when LimitNames.TryRead(ref reader, out bytes):
                Limits = bytes.ToArray();
                break;
            case "priority" when reader.TryReadInt32OrNil(0, JobLimits.MaxPriority, out int? priority):
                Priority = priority;
                break;
            case "maxAttempts" when reader.TryReadInt32OrNil(1, int.MaxValue, out int? attempts):
                MaxAttempts = attempts;
                break;
            case "delayMs" when reader.TryReadDuration(out milliseconds):
                DelayMs = milliseconds;
                break;
            case "expireAfterMs" when reader.TryReadDuration(out milliseconds):
                ExpireAfterMs = milliseconds;
                break;
            case "keepMs" when reader.TryReadDuration(out milliseconds):
                KeepMs = milliseconds;
                break;
            case "keepDeadMs" when reader.TryReadDuration(out milliseconds):
                KeepDeadMs = milliseconds;
                break;
            case "leaseMs" when reader.TryReadDuration(out milliseconds) && milliseconds > 0:
                LeaseMs = milliseconds;
                break;
            case "timeoutMs" when reader.TryReadDuration(out milliseconds) && milliseconds > 0:
                TimeoutMs = milliseconds;
                break;
            case "retry":
                return TryReadRetry(ref reader);
            default:
                return false;
        }

        return true;
    }

    private bool TryReadRetry(ref MessagePackReader reader)
    {
        RetryPolicy retry = RetryPolicy.Default;
        if (!reader.TryReadMapHeader(out int count))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadText(out string? name))
                return false;
            if (reader.TryReadNil())
                continue;
            if (name == "backoff")
            {
                if (!reader.TryReadText(out string? kind) || !TryBackoff(kind!, out BackoffKind backoff))
                    return false;
                retry = retry with { Backoff = backoff };
                continue;
            }

            if (!reader.TryReadDuration(out long value))
                return false;
            switch (name)
            {
                case "baseMs":
                    retry = retry with { BaseMs = value };
                    break;
                case "maxMs":
                    retry = retry with { MaxMs = value };
                    break;
                case "jitterPpm" when value <= RetryPolicy.MaxJitterPpm:
                    retry = retry with { JitterPpm = (int)value };
                    break;
                default:
                    return false;
            }
        }

        Retry = retry;
        return true;
    }

    private static bool TryBackoff(string text, out BackoffKind kind)
    {
        kind = text switch
        {
            "exponential" => BackoffKind.Exponential,
            "linear" => BackoffKind.Linear,
            _ => BackoffKind.Fixed,
        };
        return text is "exponential" or "linear" or "fixed";
    }
}
