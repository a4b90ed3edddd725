namespace RaftQueue.Checkers.Model;

/// <summary>A lease request while the model grants jobs to it.</summary>
internal sealed record ModelLease(int MaxJobs, int Prefetch, long? LeaseMs, string Worker)
{
    private bool _hasEnded;

    public List<ModelJob> Granted { get; } = [];

    public bool HasRoom => !_hasEnded && Granted.Count < MaxJobs + Prefetch;

    /// <summary>Adds the job, or ends the request if the job would have to wait in the worker and must not.</summary>
    public bool TryAdd(ModelJob job)
    {
        _hasEnded =
            Granted.Count >= MaxJobs && (MustStartAtOnce(job) || Granted.Exists(each => each.Failures + 1 >= each.MaxAttempts));
        if (!_hasEnded)
            Granted.Add(job);
        return !_hasEnded;
    }

    private static bool MustStartAtOnce(ModelJob job) =>
        job.Failures + 1 >= job.MaxAttempts
        || job.WasRequeued
        || job.DiesAt is not null
        || job.Spec.TimeoutMs is not null
        || job.AnyGroup is not null
        || job.AllLimits.Count > 0
        || job.Queue.Rate is not null
        || job.Queue.Settings.Concurrency is not null;
}
