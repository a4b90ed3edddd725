using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Records a <see cref="LogPermit"/> for each limit that applies to each lease. It counts leased jobs independently of the
/// reference model's counters, so that the check does not rely on them.
/// </summary>
internal sealed class PermitRecorder
{
    private readonly JobModel _model;
    private readonly HashSet<ModelJob> _leased = [];

    public PermitRecorder(JobModel model)
    {
        _model = model;
        model.Granted += job => Record(job, isStart: true);
        model.Resumed += job => Record(job, isStart: false);
        model.LeaseEnded += (job, _) => _leased.Remove(job);
    }

    public List<LogPermit> Permits { get; } = [];

    /// <summary>
    /// Returns the names of the rate and concurrency limits that apply to a job: those that its producer specified, and the
    /// defaults of its current queue.
    /// </summary>
    private static IEnumerable<string> LimitsOf(ModelJob job) => job.Spec.Limits.Union(job.Queue.Settings.DefaultLimits);

    private void Record(ModelJob job, bool isStart)
    {
        _leased.Add(job);
        if (job.Queue.Settings.Concurrency is { } concurrency)
            Add($"queue {job.Queue.Name}", new Limit(concurrency, null), other => other.Queue == job.Queue);
        foreach (string name in LimitsOf(job))
        {
            if (_model.Limits.For(name) is { } setting)
                Add(name, setting, other => LimitsOf(other).Contains(name));
        }

        void Add(string name, Limit setting, Func<ModelJob, bool> applies) =>
            Permits.Add(new LogPermit(name, setting, _leased.Count(applies), isStart, job.Sequence, _model.Now));
    }
}
