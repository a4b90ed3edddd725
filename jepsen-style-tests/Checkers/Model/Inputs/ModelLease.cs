using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A lease request while the model grants jobs to it.</summary>
internal sealed record ModelLease(int MaxJobs, int Prefetch, long? LeaseMs, string Worker)
{
    private bool _hasEnded;
    private bool _hasUrgentAck;

    public List<ModelJob> Granted { get; } = [];

    /// <summary>The job types that may be leased in sequences.</summary>
    public string[] OrderedTypes { get; init; } = [];

    /// <summary>How many consecutive jobs a group gets before the next group, or 0 if the groups alternate.</summary>
    public int BatchSize { get; init; }

    public bool HasRoom => !_hasEnded && Granted.Count < MaxJobs + Prefetch;

    /// <summary>Adds the job, or ends the request if the job would have to wait in the worker and must not.</summary>
    public bool TryAdd(ModelJob job)
    {
        _hasUrgentAck |= job.Failures + 1 >= job.MaxAttempts || (IsSerial(job) && !HasBacklog(job));
        _hasUrgentAck |= BatchSize > 1 && job.Group is not null && IsOrdered(job);
        _hasEnded = Granted.Count >= MaxJobs && (_hasUrgentAck || MustStartAtOnce(job));
        if (!_hasEnded)
            Granted.Add(job);
        return !_hasEnded;
    }

    public bool IsOrdered(ModelJob job) => OrderedTypes.Any(type => type == "*" || type == (string?)job.Spec.Content["type"]);

    private static bool IsSerial(ModelJob job) => job is { Group: not null, Queue.Settings.GroupConcurrency: 1 };

    private static bool HasBacklog(ModelJob job) =>
        job.Queue.Counts[(int)JobState.Ready] > job.Queue.Counts[(int)JobState.Leased]
        && job.Queue.Ready[job.Priority].Where(each => !each.WasRequeued).Skip(16).Any();

    private static bool MustStartAtOnce(ModelJob job) =>
        job.WasRequeued
        || job.DiesAt is not null
        || job.Spec.TimeoutMs < 10_000
        || (job.AnyGroup is { } group && (!IsSerial(job) || job.Queue.GroupSlots.GetValueOrDefault(group) > 1))
        || job.AllLimits.Count > 0
        || job.Queue.Rate is not null
        || job.Queue.Settings.Concurrency is not null;
}
