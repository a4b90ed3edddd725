using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The reference model of one shard: an independent implementation of the queue semantics (sections 3 and 4 of the API
/// specification) with simple collections, against which the real store is compared.
/// </summary>
/// <remarks>
/// Each command method returns the same text that <see cref="ResultText"/> produces from the store's result. This type is not
/// thread-safe.
/// </remarks>
public sealed partial class JobModel(ReplicatedSettings initial)
{
    /// <summary>
    /// The maximum number of timers that one entry fires. The remaining timers stay in the state for later entries.
    /// </summary>
    public const int MaxTimersPerEntry = 1_000;

    internal const int TimerKinds = 6;

    // Timer kinds. Timers that are due at the same time fire in this order.
    private const int LeaseEnds = 1;
    private const int Dies = 2;
    private const int BecomesDueAt = 3;
    private const int WindowEnds = 4;
    private const int RetentionEnds = 5;
    private const int KeyEnds = 6;
    private const int Trims = 7;
    private const int OperationExpires = 8;
    private const int NotifyDependents = 9;
    private const int ScheduleIsDue = 12;
    private const int PermitAvailable = 13;
    private const int AdmitsToGroups = 14;

    /// <summary>The value of <c>EndedBy</c> for a lease that expired instead of being ended by a call such as an ack.</summary>
    private const string Expiry = "expiry";

    private readonly Dictionary<string, ModelQueue> _queues = new(StringComparer.Ordinal);
    private readonly Dictionary<Int128, KeyRecord> _keys = [];
    private readonly Dictionary<ulong, ModelJob> _jobs = [];
    private readonly SortedSet<(long Time, int Kind, ulong Sequence, Int128 Key)> _timers = [];
    private readonly Dictionary<ulong, JobDetails> _finishedSnapshots = [];
    private ulong _sequence;
    private ulong _fence;
    private readonly List<ModelQueue> _everyQueue = [];
    private ModelQueue? _finishedIn;

    public ReplicatedSettings Settings { get; private set; } = initial;

    /// <summary>All jobs that ever existed, including removed ones.</summary>
    public IReadOnlyCollection<ModelJob> Jobs => _jobs.Values;

    public IEnumerable<ModelQueue> Queues => _queues.Values;

    public event Action<ModelJob>? Granted;

    /// <summary>Raised just before a job is leased, while it is still unchanged.</summary>
    public event Action<ModelJob>? Granting;

    public event Action<ModelJob>? Changed;

    /// <summary>Raised for each enqueued job, with the job that it became or duplicated, and whether it was stored.</summary>
    public event Action<PlainJob, ModelJob, bool>? Enqueued;

    /// <summary>Raised just before a job is removed that no client has deleted, with whether space is short.</summary>
    public event Action<ModelJob, bool>? Evicting;

    /// <summary>Raised when a queue's settings have changed.</summary>
    public event Action<ModelQueue>? Configured;

    public event Action? EntryEnded;

    /// <summary>
    /// Raised when a lease ends, just before the job changes. The string names the cause, such as "ack" or "expiry".
    /// </summary>
    public event Action<ModelJob, string>? LeaseEnded;

    /// <summary>Raised when a job becomes due, at <see cref="Now"/>.</summary>
    public event Action<ModelJob>? CameDue;

    /// <summary>
    /// What the last command did: the jobs that it enqueued or leased, and the status of each lease token that it presented.
    /// </summary>
    public ModelEffect Last { get; private set; } = new();

    /// <summary>
    /// Whether new work is rejected for lack of space. The caller sets this, because the model does not know the store's page
    /// count.
    /// </summary>
    public bool StateIsFull { get; set; }

    /// <summary>
    /// Whether the next lease command is a resent duplicate of a request that was already granted jobs. The caller sets this
    /// before each lease command.
    /// </summary>
    public bool WasGranted { get; set; }

    public long Now { get; private set; }

    public long Index { get; set; }

    /// <summary>
    /// The time at which the next timer is due or, at the latest, the current time if a purge, redrive or bulk change still has
    /// work to do.
    /// </summary>
    public long NextDue => HasRunningOperations ? Math.Min(Now, NextTimerAt) : NextTimerAt;

    private long NextTimerAt =>
        _timers.Count == 0 || _timers.Min.Time == ModelJob.RetainUntilMoved ? long.MaxValue : _timers.Min.Time;

    private ModelSubqueues Subqueues => field ??= new(this);

    private ModelLines Lines => field ??= new(this);

    private ModelDeduplication Deduplication =>
        field ??= new(this, _timers, key => _keys.GetValueOrDefault(key) is { } first && first.Until > Now ? first.Effect : null);

    private ModelRetention Retention => field ??= new(this);

    public ModelQueue? Queue(string name) => _queues.GetValueOrDefault(name);

    /// <summary>
    /// Returns a snapshot of a job that the last log entry finished, taken when it finished, or null for any other job.
    /// </summary>
    /// <remarks>
    /// A reader that waits for the job to finish gets this snapshot if the job is removed before the response is sent, by this
    /// entry or by a later one that the node applies in the same batch.
    /// </remarks>
    public JobDetails? SnapshotAtFinish(ulong sequence) =>
        _finishedSnapshots.GetValueOrDefault(sequence) ?? (Find(sequence) is { } job ? JustFinished(job) : null);

    private JobDetails? JustFinished(ModelJob job) =>
        job.State.IsFinished() && job.FinishedIn == Index
            ? job.SnapshotAtEnd ?? job.Snapshot(withPayload: true) with { Dependents = job.DependentsAtEnd }
            : null;

    /// <summary>Returns the job, or null if it never existed or was removed.</summary>
    public ModelJob? Find(ulong sequence) => Kept(sequence) is { Queue.IsDeleted: false } job ? job : null;

    private ModelJob? Kept(ulong sequence) => _jobs.TryGetValue(sequence, out ModelJob? job) && !job.IsRemoved ? job : null;

    internal ModelJob JobAt(ulong sequence) => _jobs[sequence];

    public ModelJob? FindIncludingRemoved(ulong sequence) => _jobs.GetValueOrDefault(sequence);

    /// <summary>Counts how often more work was due than one entry may process, and how many commands were affected.</summary>
    public ModelBacklog Backlog { get; } = new();

    /// <summary>
    /// Counts how often rare cases were exercised, such as manual retries, bulk changes and calls on expired leases.
    /// </summary>
    public ModelCoverage Coverage { get; } = new();

    /// <summary>Skips numbers before the first entry of a term begins: at random in a new cluster, and later by time.</summary>
    public void StartTerm(ReadOnlySpan<byte> entry, long timestampMs)
    {
        long now = Math.Max(Now, timestampMs);
        ulong skipped =
            Index == 1 ? new IdSeed(entry).InitialSequence : Math.Min((ulong)(now - Now) * 1_000, IdSeed.MaxStepAfter(_sequence));
        (_sequence, _operationNumber) = (_sequence + skipped, _operationNumber + skipped);
        _fence = Math.Max(_fence, (ulong)now * 1_000);
    }

    public void Set(ReplicatedSettings settings)
    {
        bool keepsOther = settings.DefaultKeepFinished != Settings.DefaultKeepFinished;
        Settings = Gates.KeepsFailedJobs ? settings : settings with { IsDefaultKeepDeadSet = false };
        if (!keepsOther)
            return;
        foreach (ModelQueue queue in _queues.Values)
            TrimLater(queue);
    }

    private void FireTimer(ModelJob job, int kind)
    {
        switch (kind)
        {
            case LeaseEnds when !SettleClaims(job):
                break;
            case Dies when !SettleClaims(job) || job.DiesAt is null:
                break;
            case LeaseEnds:
                ExpireLease(job);
                break;
            case Dies:
                Coverage.AddLongJob(job, "expiry");
                Finish(job, JobState.Dead, JobReason.Expired);
                break;
            case BecomesDueAt:
                BecomesDue(job);
                break;
            case WindowEnds:
                job.HoldsKey = false;
                break;
            default:
                Retention.End(job);
                break;
        }

        OnJobChanged(job);
        TrimAfterFinish();
    }

    /// <summary>
    /// Fires the job's overdue timers, such as its lease expiry, and returns the job. Returns null if it does not exist or should
    /// have been removed by now.
    /// </summary>
    private ModelJob? Touch(ulong sequence)
    {
        if (Kept(sequence) is not { } job || !SettleClaims(job))
            return null;
        if (HasTimerBacklog)
            Backlog.Calls++;
        if (HasTimerBacklog)
            Settle(job);
        return Find(sequence);
    }

    /// <summary>
    /// Fires one job's overdue timers, such as its lease expiry. The timer that makes the job ready is excluded, because the jobs
    /// of a queue must become ready in order.
    /// </summary>
    private void Settle(ModelJob job)
    {
        while (true)
        {
            int? over =
                job.State == JobState.Leased && job.LeaseEnd <= Now ? LeaseEnds
                : job.DiesAt <= Now ? Dies
                : job.State.IsFinished() && !job.IsRemoved && job.RemoveAt <= Now ? RetentionEnds
                : null;
            if (over is not { } kind)
                return;
            FireTimer(job, kind);
        }
    }

    /// <summary>Updates the timers, the counts and the set of scheduled jobs after a job has changed.</summary>
    internal void OnJobChanged(ModelJob job)
    {
        job.TouchedAt = Index;
        job.Queue.UpdateKeyed(job);
        Changed?.Invoke(job);
        SetTimer(job, LeaseEnds, job is { State: JobState.Leased } ? job.LeaseEnd : null);
        SetTimer(job, Dies, job.DiesAt);
        SetTimer(job, BecomesDueAt, job.State == JobState.Scheduled ? job.RunAt : null);
        SetTimer(job, WindowEnds, job.HoldsKey ? job.WindowEnd : null);
        SetTimer(job, RetentionEnds, job.State.IsFinished() && !job.IsRemoved ? job.RemoveAt : null);
        JobState? counted = job.IsRemoved ? null : job.State;
        if (counted != job.Counted)
        {
            if (job.Counted is { } before)
                job.Queue.Counts[(int)before]--;
            if (counted is { } after)
                job.Queue.Counts[(int)after]++;
            job.Counted = counted;
        }

        (long At, bool Retrying)? linedUp = job.State == JobState.Scheduled ? (job.RunAt, job.Retrying) : null;
        if (linedUp == job.ScheduledEntry)
            return;
        LeaveSchedule(job);
        if (linedUp is { } at)
            job.Queue.Waiting(at.Retrying).Add((at.At, job.Sequence));
        job.ScheduledEntry = linedUp;
    }

    private static void LeaveSchedule(ModelJob job)
    {
        if (job.ScheduledEntry is { } old)
            job.Queue.Waiting(old.Retrying).Remove((old.At, job.Sequence));
        job.ScheduledEntry = null;
    }

    private void SetTimer(ModelJob job, int kind, long? time)
    {
        ref long booked = ref job.Timers[kind];
        long wanted = time ?? long.MaxValue;
        if (booked == wanted)
            return;
        if (booked != long.MaxValue)
            _timers.Remove((booked, kind, job.Sequence, 0));
        if (wanted != long.MaxValue)
            _timers.Add((wanted, kind, job.Sequence, 0));
        booked = wanted;
    }

    private void BecomesDue(ModelJob job)
    {
        CameDue?.Invoke(job);
        job.Retrying = false;
        job.Version++;
        AppendToReady(job);
    }

    private void ExpireLease(ModelJob job)
    {
        bool tookTooLong = job.LeaseEnd == job.LatestEnd;
        AttemptOutcome outcome = tookTooLong ? AttemptOutcome.Failed : AttemptOutcome.Expired;
        EndAttempt(
            job,
            tookTooLong ? "timeout" : Expiry,
            job.CancelRequested ? AttemptOutcome.Cancelled : outcome,
            tookTooLong ? "timeout" : "lease expired"
        );
        job.RunAtBeforeExpiry = job.RunAt;
        if (!EndsWithFailure(job, dead: false))
            BackOff(job);
    }

    private void BackOff(ModelJob job, long? delayMs = null, long notBefore = 0)
    {
        if (Gates.BacksOffOnlyFirstOfSequence && Groups.HasEarlierMember(job, _jobs.Values))
            delayMs = 0;
        long runAt = Now + (delayMs ?? ModelBackOff.DelayMs(job.Retry, job.Sequence, job.Failures));
        bool isPostponed = notBefore > Now;
        WaitUntil(job, Math.Max(runAt, notBefore), retry: !isPostponed);
        job.IsSleeping = isPostponed;
    }

    /// <summary>
    /// Makes a job ready again after its lease was released. Such jobs are ordered by due time and sequence number, ahead of the
    /// other ready jobs of the same priority.
    /// </summary>
    private void Requeue(ModelJob job)
    {
        if (TryReturnToGroup(job))
            return;
        job.State = JobState.Ready;
        job.WasRequeued = true;
        if (job.Limits.Count > 0)
        {
            EnterLimited(job, turn: (long)job.Sequence);
            return;
        }

        LinkedList<ModelJob> list = job.Queue.Ready[job.Priority];
        LinkedListNode<ModelJob>? successor = list.First;
        while (successor is { Value.WasRequeued: true } && successor.Value.RequeueOrder.CompareTo(job.RequeueOrder) < 0)
            successor = successor.Next;
        if (successor is null)
            list.AddLast(job.ListNode);
        else
            list.AddBefore(successor, job.ListNode);
    }

    private void AppendToReady(ModelJob job)
    {
        Places.GoAhead(job);
        if (!Groups.TryEnter(job, Now))
            return;
        job.State = JobState.Ready;
        if (Subqueues.TryEnter(job))
            return;
        if (job.Limits.Count > 0)
            EnterLimited(job, ++job.Queue.LastTurn);
        else
            job.Queue.Ready[job.Priority].AddLast(job.ListNode);
    }

    /// <summary>Removes the job from whichever list of ready, finished or waiting jobs contains it.</summary>
    internal void RemoveFromLists(ModelJob job, bool usesTurn = false)
    {
        Subqueues.Leave(job, usesTurn);
        Groups.LeaveWaitList(job);
        if (job.AwaitsPredecessor)
            job.Reason = JobReason.None;
        job.ListNode.List?.Remove(job.ListNode);
        LeaveLimited(job);
        job.WasRequeued = false;
        LeaveSchedule(job);
    }

    private void EndAttempt(ModelJob job, string by, AttemptOutcome outcome, string? error)
    {
        EndLease(job, by);
        job.EndedBy = by;
        if (outcome is AttemptOutcome.Failed or AttemptOutcome.Expired)
            job.Failures++;
        job.HasBegun |= outcome is AttemptOutcome.Failed or AttemptOutcome.Expired && job.DiesAtIfReleased is not null;
        job.Version++;
        if (outcome is AttemptOutcome.Succeeded or AttemptOutcome.Rescheduled)
            job.Attempts.RemoveAll(earlier => earlier.Outcome == AttemptOutcome.Rescheduled);
        ModelAttempt attempt = job.Attempts[^1];
        attempt.EndedAt = Now;
        attempt.Outcome = outcome;
        attempt.Error = error;
        ModelAttempts.Compact(job);
    }

    private bool EndsWithFailure(ModelJob job, bool dead)
    {
        job.Queue.Failed++;
        job.Version--;
        if (job.CancelRequested)
            Finish(job, JobState.Cancelled, JobReason.None);
        else if (dead)
            Finish(job, JobState.Dead, JobReason.Nacked);
        else if (job.Failures >= job.MaxAttempts)
            Finish(job, JobState.Dead, JobReason.Attempts);
        else
        {
            job.Version++;
            return false;
        }

        return true;
    }

    private void Finish(ModelJob job, JobState state, JobReason reason)
    {
        RemoveFromLists(job);
        (job.State, job.KeepsPlace, job.HasEverFinished) = (state, false, true);
        Lines.Leave(job);
        if (!Places.TryHold(job, reason))
            LeaveGroup(job);
        job.Mailbox.Awaited = null;
        job.AwaitsDependencies = false;
        DependencyFinished(job, state, reason);
        job.DependentsAtEnd = job.Dependents;
        job.Reason = reason;
        job.Retrying = false;
        job.DiesAt = null;
        job.Version++;
        job.FinishedAt = Now;
        job.FinishedIn = Index;
        job.RemoveAt = Retention.TimeFor(job);
        job.Queue.AddToFinished(job);
        if (_finishedIn is { } other && other != job.Queue)
            TrimLater(other);
        _finishedIn = job.Queue;
        OnJobChanged(job);
        job.SnapshotAtEnd = job.Dependencies.Count > 0 ? job.Snapshot(withPayload: true) : null;
        if (state == JobState.Dead)
            MoveDead(job);
    }

    /// <summary>
    /// Removes the oldest finished job if the queue in which a job just finished retains too many. Any further excess is trimmed
    /// later.
    /// </summary>
    private void TrimAfterFinish()
    {
        if (_finishedIn is not { } queue)
            return;
        _finishedIn = null;
        if (KeepsTooMany(queue))
            RemoveOldest(queue);
        TrimLater(queue);
    }

    internal void TrimLater(ModelQueue queue)
    {
        if (queue.IsTrimming || !KeepsTooMany(queue))
            return;
        queue.IsTrimming = true;
        _timers.Add((Now, Trims, 0, queue.Number));
    }

    private void ContinueTrimming(ModelQueue queue, (long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        if (KeepsTooMany(queue))
            RemoveOldest(queue);
        if (KeepsTooMany(queue))
            return;
        _timers.Remove(due);
        queue.IsTrimming = false;
    }

    private bool KeepsTooMany(ModelQueue queue) =>
        queue.Finished.Count > (queue.Settings.KeepFinished ?? Settings.DefaultKeepFinished);

    private void RemoveOldest(ModelQueue queue) => Evict(queue.Finished.First!.Value, isForSpace: false);

    internal void Evict(ModelJob job, bool isForSpace)
    {
        Evicting?.Invoke(job, isForSpace);
        RemoveJob(job);
        OnJobChanged(job);
    }

    private void RemoveJob(ModelJob job)
    {
        if (JustFinished(job) is { } snapshot)
            _finishedSnapshots[job.Sequence] = snapshot;
        Unlink(job);
        job.IsRemoved = true;
        RemoveFromLists(job);
        LeaveGroup(job);

        // A removed job stays visible in only one way: while its unique key's window lasts, an enqueue with that key returns it
        // as the duplicate. That response omits these fields.
        job.Payload = job.Result = job.Progress = job.ResumeState = null;
        job.PayloadKind = PayloadKind.None;
        job.StartedAt = job.FinishedAt = null;
        job.Attempts.Clear();
        job.Mailbox.Clear();
        job.Failures = job.UnreadMessages = 0;
    }

    /// <summary>
    /// Sets the job's due time. A due job becomes ready immediately, unless earlier due jobs of its queue are not ready yet. A
    /// job that awaits dependencies or an event stays blocked.
    /// </summary>
    internal void WaitUntil(ModelJob job, long runAt, bool retry)
    {
        job.RunAt = runAt;
        job.IsReleasedHead = (job.Waits.Count > 0 || job.Attempt > 0) && job.HasGroupSlot;
        job.JoinedGroupEarlyAt = null;
        job.DueBeforeReplacement = null;
        if (job.IsExternal)
            job.Reason = JobReason.External;
        bool hasPredecessor = !job.AwaitsDependencies && ModelLines.PredecessorOf(job) is not null;
        if (hasPredecessor)
            job.Reason = JobReason.Predecessor;
        if (job.AwaitsDependencies || job.IsExternal || hasPredecessor)
        {
            if (!job.HasGroupSlot || hasPredecessor)
                LeaveGroup(job);
            job.State = JobState.Blocked;
            job.Queue.Dependent.AddLast(job.ListNode);
            return;
        }

        if (TryReturnToGroup(job))
            return;
        if (runAt <= Now && !retry && !job.Queue.HasDue(Now))
        {
            AppendToReady(job);
            return;
        }

        job.State = JobState.Scheduled;
        job.Retrying = retry;
        job.IsSleeping = false;
    }

    private long RunAt(long? delayMs, long? runAtMs, long? defaultDelay) =>
        runAtMs is { } at ? Math.Max(at, Now) : Now + (delayMs ?? defaultDelay ?? 0);

    private ModelKey? KeyOf(ModelQueue? queue, PlainJob spec) => ModelKey.Of(queue, spec, Gates);

    /// <summary>The stored outcome of the first request with an idempotency key.</summary>
    private sealed record KeyRecord(
        Int128 Body,
        long Until,
        long Index,
        string Rows,
        List<(ulong Sequence, ulong Fence)>? Leases,
        ModelEffect Effect
    )
    {
        /// <summary>
        /// If the idempotency key belongs to a lease request, the number of leases granted to that request that are still active.
        /// The key expires when this reaches 0.
        /// </summary>
        public int ActiveLeaseCount { get; set; }
    }
}
