using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The last version that was confirmed is the last that starts, and two versions never run together.</summary>
/// <remarks>
/// A version is a job with <c>onConflict: replace</c>. Windows and events have other rules. Retrying a job after a later version
/// has finished is a request to run it again.
/// </remarks>
internal sealed class VersionWatch(JobModel model, Action<string> report, bool ignoresVersion) : PromiseWatch(model, report, ignoresVersion)
{
    private readonly Dictionary<(ModelQueue Queue, string Key), Dictionary<ModelJob, Content>> _contents = [];
    private long _clock;

    private protected override void Attach()
    {
        Model.Enqueued += OnEnqueued;
        Model.Changed += OnChanged;
        Model.Granted += OnStarted;
        Model.Resumed += OnStarted;
    }

    private void OnEnqueued(PlainJob spec, ModelJob job, bool wasStored)
    {
        if (job is not { Key: not null, WindowEnd: null, IsExternal: false })
            return;
        bool isVersion =
            IsActive && spec is { OnConflict: ConflictChoice.Replace, Until: not UniqueUntil.Window, IsDead: false, IsExternal: false, StoredAs: null };
        if (isVersion && !wasStored)
            Report($"a version with the key {job.Key} was confirmed, but was dropped because of job {job.Sequence}");
        if (!wasStored)
            return;
        _contents.TryAdd((job.Queue, job.Key), []);
        _contents[(job.Queue, job.Key)][job] = new Content(++_clock, isVersion) { FinishedAt = job.State.IsFinished() ? _clock : null };
    }

    private void OnChanged(ModelJob job)
    {
        if (ContentsWith(job)?.GetValueOrDefault(job) is not { } own || job.State.IsFinished() == own.FinishedAt is not null)
            return;
        own.FinishedAt = job.State.IsFinished() ? ++_clock : null;
        if (own.FinishedAt is null)
            own.RetriedAt = ++_clock;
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
            else if (later == content && content.HasStarted && !(content.FinishedAt < own.RetriedAt || content.RetriedAt > 0))
                Report($"job {job.Sequence} starts after job {other.Sequence}, which has a later version of {job.Key}");
        }
    }

    private Dictionary<ModelJob, Content>? ContentsWith(ModelJob job) =>
        job.Key is null ? null : _contents.GetValueOrDefault((job.Queue, job.Key));

    /// <summary>What an enqueue last stored in a job. The times only order the events that this watch has seen.</summary>
    private sealed record Content(long ConfirmedAt, bool IsVersion)
    {
        public bool HasStarted { get; set; }

        public long? FinishedAt { get; set; }

        public long RetriedAt { get; set; }
    }
}
