using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The last version that was confirmed is the last that starts, and two versions never run together.</summary>
/// <remarks>
/// A version is a job with <c>onConflict: replace</c>. Windows and events have other rules, and so has a derived key that jobs of
/// several types have held at once. An earlier version may start if the later one is to run again, or if a client retried it.
/// </remarks>
internal sealed class VersionWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    private readonly Dictionary<(ModelQueue Queue, string Key), Dictionary<ModelJob, Content>> _contents = [];
    private readonly HashSet<(ModelQueue Queue, string Key)> _sharedByTypes = [];
    private long _clock;

    private protected override void Attach()
    {
        Model.Enqueued += OnEnqueued;
        Model.Changed += OnChanged;
        Model.Granted += OnStarted;
        Model.Resumed += OnStarted;
        Model.LeaseEnded += (job, by) => ContentsWith(job)?.GetValueOrDefault(job)?.HasStarted &= by != "reschedule";
    }

    private void OnEnqueued(PlainJob spec, ModelJob job, bool wasStored)
    {
        if (job is not { Key: not null, WindowEnd: null, IsExternal: false })
            return;
        bool isVersion =
            IsActive
            && spec
                is {
                    OnConflict: ConflictChoice.Replace,
                    Until: not UniqueUntil.Window,
                    IsDead: false,
                    IsExternal: false,
                    StoredAs: null
                };
        if (isVersion && !wasStored)
            Report($"a version with the key {job.Key} was confirmed, but was dropped because of job {job.Sequence}");
        if (!wasStored)
            return;
        _contents.TryAdd((job.Queue, job.Key), []);
        _contents[(job.Queue, job.Key)][job] = new Content(++_clock, isVersion)
        {
            FinishedAt = job.State.IsFinished() ? _clock : null,
        };
    }

    private void OnChanged(ModelJob job)
    {
        if (job.HoldsKey && job.Queue.JobsWith(job.Key).Count(other => other.HoldsKey) > 1)
            _sharedByTypes.Add((job.Queue, job.Key!));
        if (ContentsWith(job)?.GetValueOrDefault(job) is not { } own || job.State.IsFinished() == own.FinishedAt is not null)
            return;
        own.FinishedAt = job.State.IsFinished() ? ++_clock : null;
        if (own.FinishedAt is null)
            (own.RetriedAt, own.HasStarted) = (++_clock, false);
    }

    private void OnStarted(ModelJob job)
    {
        if (ContentsWith(job) is not { } contents || !contents.TryGetValue(job, out Content? own))
            return;
        own.HasStarted = true;
        foreach ((ModelJob other, Content content) in contents.Where(each => each.Key != job))
        {
            Content later = content.ConfirmedAt > own.ConfirmedAt ? content : own;
            if (!later.IsVersion)
                continue;
            if (other.State == JobState.Leased)
                Report($"jobs {other.Sequence} and {job.Sequence} run two versions of {job.Key} together");
            else if (later == content && content.HasStarted && !WasRequested(job, own, other, content))
                Report($"job {job.Sequence} starts after job {other.Sequence}, which has a later version of {job.Key}");
        }
    }

    /// <summary>A retry must not precede an unfinished later version. It may follow one that an older job contains.</summary>
    private static bool WasRequested(ModelJob job, Content own, ModelJob other, Content later) =>
        later.FinishedAt < own.RetriedAt || (other.Sequence < job.Sequence && later.ConfirmedAt < own.RetriedAt);

    private Dictionary<ModelJob, Content>? ContentsWith(ModelJob job) =>
        job.Key is null || _sharedByTypes.Contains((job.Queue, job.Key))
            ? null
            : _contents.GetValueOrDefault((job.Queue, job.Key));

    /// <summary>What an enqueue last stored in a job. The times only order the events that this watch has seen.</summary>
    private sealed record Content(long ConfirmedAt, bool IsVersion)
    {
        public bool HasStarted { get; set; }

        public long? FinishedAt { get; set; }

        public long RetriedAt { get; set; }
    }
}
