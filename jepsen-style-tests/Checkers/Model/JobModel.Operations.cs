using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The part of the model that handles queue purges, redrives of dead jobs, and manual retries of single jobs.</summary>
public sealed partial class JobModel
{
    private readonly Dictionary<ulong, ModelOperation> _operations = [];
    private readonly List<ModelOperation> _running = [];
    private ulong _operationNumber;

    /// <summary>Whether any purge, redrive or bulk change has work left.</summary>
    public bool HasRunningOperations => _running.Count > 0;

    /// <summary>Every operation that was ever accepted, in order.</summary>
    public List<ModelOperation> AllOperations { get; } = [];

    private bool OperationsAreFull =>
        _running.Count >= JobLimits.MaxRunningOperations
        || _running.Count >= Settings.MaxOperations
        || ExceedsShare(
            _running.Count(operation => operation.Caller?.Queues == _caller?.Queues),
            free: Math.Min(JobLimits.MaxRunningOperations, Settings.MaxOperations) - _running.Count
        );

    /// <summary>Returns the operation, or null if it never existed or has expired.</summary>
    public ModelOperation? Operation(ulong number) => _operations.GetValueOrDefault(number);

    /// <summary>Starts a purge or, if <paramref name="isPurge"/> is false, a redrive.</summary>
    public string PurgeOrRedrive(string name, bool isPurge, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: isPurge))
            return known;
        if (Queue(name) is not { } queue)
            return Head(ResultCode.QueueNotFound);
        if (OperationsAreFull)
            return Head(ResultCode.OperationsFull);
        ModelOperation operation = isPurge
            ? Begin(CommandType.Purge, BulkAction.Delete, queue, new ModelFilter())
            : Begin(CommandType.Redrive, BulkAction.Retry, queue, new ModelFilter { States = [JobState.Dead] });
        return Accept(key, Rows([ResultText.Accepted(operation.Number)]));
    }

    /// <summary>
    /// Deletes a queue and removes its jobs as a purge does. If the queue has unfinished jobs, the result is 409
    /// <c>wrong_state</c> unless <c>force</c> is set.
    /// </summary>
    public string DeleteQueue(string name, bool force, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (Queue(name) is not { } queue)
            return Head(ResultCode.QueueNotFound);
        bool hasWork = queue.Unfinished > 0;
        if (hasWork && !force)
            return Head(ResultCode.WrongState);
        if (OperationsAreFull)
            return Head(ResultCode.OperationsFull);
        Coverage.Add(hasWork ? "deleted queues with work" : "deleted queues");
        queue.IsPaused = false;
        IReadOnlyList<string> limits = queue.Settings.DefaultLimits;
        string? deadLetterQueue = queue.Settings.DeadLetterQueue;
        queue.Settings.Change(replaceAll: true, new ModelMap());
        ChangeDeadLetterQueue(queue, deadLetterQueue);
        Reservations.ChangeLimits(queue, limits);
        ChangeRate(queue);
        ScheduleAdmission(queue, queue.Settings.GroupConcurrency);
        Configured?.Invoke(queue);
        Begin(CommandType.DeleteQueue, BulkAction.Delete, queue, new ModelFilter());
        queue.IsDeleted = true;
        _queues.Remove(name);
        DeleteLeased(queue, JobLimits.LeasesEndedByDeletion);
        return Accept(key, "");
    }

    /// <summary>Deletes up to <paramref name="max"/> leased jobs of a deleted queue, oldest lease first.</summary>
    private void DeleteLeased(ModelQueue queue, int max)
    {
        IEnumerable<ModelJob> leased = _jobs.Values.Where(job => job.Queue == queue && job.State == JobState.Leased);
        leased.OrderBy(job => job.LeaseTurn).Take(max).ToList().ForEach(Delete);
    }

    private ModelOperation Begin(CommandType type, BulkAction action, ModelQueue? queue, ModelFilter filter, string? to = null)
    {
        if (_operations.Count >= Settings.MaxOperations)
        {
            (long, int, ulong Number, Int128) oldest = _timers.First(timer => timer.Kind == OperationExpires);
            _timers.Remove(oldest);
            _operations.Remove(oldest.Number);
        }

        var operation = new ModelOperation
        {
            Number = ++_operationNumber,
            Type = type,
            Action = action,
            Queue = queue,
            Filter = filter,
            To = to,
            Caller = _caller,
            Through = _sequence,
            AcceptedAt = Index,
            FenceBefore = _fence,
        };
        List<ModelJob> scope = [.. _jobs.Values.Where(job => !job.IsRemoved && (queue ?? job.Queue) == job.Queue)];
        operation.JobsInScope = scope.Count;
        operation.Selected.AddRange(scope.Where(job => operation.Matches(job, job.State)));
        operation.Pending.UnionWith(operation.Selected.Select(job => job.Sequence));
        _operations.Add(operation.Number, operation);
        AllOperations.Add(operation);
        _running.Add(operation);
        foreach (ModelOperation running in _running)
            running.MaxConcurrent = Math.Max(running.MaxConcurrent, _running.Count);
        return operation;
    }

    public string Retry(
        ulong sequence,
        long? ifVersion,
        (Int128 Key, Int128 Body)? key = null,
        bool force = false,
        string? resumeState = null,
        MessageChoice messages = default
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known))
            return known;
        if (IsForbidden(sequence))
            return Forbidden();
        ModelJob? job = Touch(sequence);
        if (job is null)
            return Head(ResultCode.JobNotFound);
        if (ifVersion is { } version && version != job.Version)
            return Head(ResultCode.VersionMismatch);
        if (job.State != JobState.Succeeded && DeletesMessages(job, messages))
            return Head(ResultCode.HasMessages);
        if (job.State == JobState.Blocked && resumeState is null)
        {
            Last.IsRetryOfBlockedJob = true;
            if (force && job.AwaitsDependencies)
                Refresh(job, force);
            if (force && job is { AwaitsDependencies: true, Unmet.Count: 0 })
                Unblock(job);
            return Accept(key, Rows([job.SnapshotForResponse(withPayload: true).ToString()]));
        }

        if (!job.State.IsFinished())
            return Head(ResultCode.WrongState);
        if (resumeState?.Length > (job.ResumeState?.Length ?? 0) && StateIsFull)
            return Head(ResultCode.StateFull);
        if (resumeState is not null && ExceededQuota([job.Queue.Name]) is var (exceeded, _))
            return Head(exceeded);
        string label = $"manual retry of {job.State}";
        ResultCode code = MakeReadyAgain(job, force, messages);
        Coverage.Add(code == ResultCode.Ok ? label : $"{label}, rejected");
        if (code == ResultCode.Ok && resumeState is not null)
        {
            job.ResumeState = resumeState;
            Coverage.Add("resume states of a retry");
        }

        return code == ResultCode.Ok ? Accept(key, Rows([job.SnapshotForResponse(withPayload: true).ToString()])) : Head(code);
    }

    /// <summary>
    /// Finishes applying a log entry to the model by advancing the running purges, redrives and bulk changes exactly as far as
    /// the real store did. Each step in <see cref="ApplyOutput.OperationSteps"/> processes one job or completes an operation.
    /// </summary>
    public void End(IEnumerable<(ulong Operation, ulong Sequence)> steps)
    {
        ArgumentNullException.ThrowIfNull(steps);
        foreach ((ulong number, ulong sequence) in steps)
        {
            // Ignore an invalid step of a bulk operation, such as one for a job that the model did not select for that operation.
            // The resulting mismatch between the model and the real store is reported later.
            if (Operation(number) is not { DoneAt: null } operation)
                continue;
            if (sequence == 0)
                EndOperation(operation);
            else if (operation.Pending.Contains(sequence))
                Process(operation, _jobs[sequence]);
            else if (operation.Type == CommandType.DeleteQueue && _jobs[sequence].State == JobState.Leased)
                DeleteLeased(operation.Queue!, max: 1);
        }

        foreach (ModelQueue queue in _queues.Values.Where(IsGone).ToList())
        {
            _queues.Remove(queue.Name);
            Coverage.Add("queues removed with their last job");
        }

        EndUnusedSubscriptions();
        ResumePostponed();
        EntryEnded?.Invoke();
    }

    /// <summary>
    /// Returns whether a queue can be removed automatically because it has no jobs, unique keys in use, settings or pending work.
    /// </summary>
    private bool IsGone(ModelQueue queue) =>
        (queue.Enqueued > 0 || queue.WasNamed)
        && queue.Counts.All(count => count == 0)
        && queue is { Keyed.Count: 0, DeduplicationKeys: 0, IsPermanent: false }
        && queue.Settings.IsEmpty
        && !queue.IsPaused
        && !IsNamed(queue)
        && !queue.IsTrimming
        && queue.AdmittedThroughGroup is null
        && !_running.Any(operation => operation.Queue == queue && operation.DoneAt is null);

    /// <summary>
    /// Ends a bulk operation. Any selected jobs that the real store failed to process are processed in the model now, so that the
    /// omission is detected as a mismatch between the two.
    /// </summary>
    private void EndOperation(ModelOperation operation)
    {
        foreach (ModelJob job in operation.Selected.Where(job => !job.IsRemoved && operation.Pending.Contains(job.Sequence)))
            Process(operation, job);
        if (operation.Type == CommandType.DeleteQueue)
            DeleteLeased(operation.Queue!, int.MaxValue);
        operation.DoneAt = Index;
        foreach (
            ModelOperation done in _running.FindAll(one =>
                one.DoneAt is not null && !_running.Exists(other => Overrules(one, other))
            )
        )
        {
            _running.Remove(done);
            _timers.Add((Now + Settings.DefaultKeepMs, OperationExpires, done.Number, 0));
        }
    }

    /// <summary>
    /// Returns whether a bulk cancel overrides an earlier bulk retry or redrive that is still running, which then must not revive
    /// the jobs that the cancel matches.
    /// </summary>
    private static bool Overrules(ModelOperation cancel, ModelOperation retry) =>
        cancel.Action == BulkAction.Cancel
        && retry is { Action: BulkAction.Retry, DoneAt: null }
        && retry.Number < cancel.Number
        && (cancel.Queue is null || retry.Queue is null || cancel.Queue == retry.Queue);

    private void Delete(ModelJob job)
    {
        if (job.State == JobState.Leased)
            EndLease(job, "deletion");
        if (!job.State.IsFinished())
        {
            if (job.AwaitsDependencies || job.AwaitsEvent)
                job.Reason = JobReason.None;
            job.AwaitsDependencies = false;
            RemoveFromLists(job);
            (job.State, job.DeletedUnfinishedIn) = (JobState.Cancelled, Index);
            Lines.Leave(job);
        }

        job.DiesAt = null;
        RemoveJob(job);
        OnJobChanged(job);
    }

    /// <summary>
    /// Makes a finished job ready again with its attempt count reset. Fails if the job has moved or another job holds the unique
    /// key that it needs.
    /// </summary>
    private ResultCode MakeReadyAgain(ModelJob job, bool force = false, MessageChoice messages = default)
    {
        if (job.MovedTo is not null || job.HasMoved || job.IsInTransit)
            return ResultCode.WrongState;
        if (job.Unmet.ContainsValue(DependencyStatus.Lost) && !(force && job.ToleratesFailure))
            return ResultCode.WrongState;
        if (job.State == JobState.Succeeded && LacksChoice(job, messages))
            return ResultCode.HasMessages;
        if (!Lines.TryRejoin(job, out ModelJob? successor))
            return ResultCode.UniqueConflict;
        if (job.IsRemoved)
            return ResultCode.JobNotFound;
        (job.UnreadMessages, job.IsOutdated) = (0, false);
        RemoveFromLists(job);
        InvalidateExpiredToken(job);
        (job.Attempt, job.Failures, job.FailureResets) = (0, 0, 0);
        if (job.State == JobState.Succeeded)
        {
            job.Runs++;
            ApplyChoice(job, messages);
        }

        job.Version++;
        long runAt = job.EndedByDependency ? Math.Max(job.RunAt, Now) : Now;
        job.Reason = JobReason.None;
        job.CancelRequested = false;
        job.StartedThisRun = job.Waits.Count > 0;
        job.FinishedAt = null;
        job.Result = job.Progress = job.CompletedBy = null;
        DependencyRetried(job);
        Coverage.AddLongJob(job, "retry");
        Refresh(job, force);
        job.AwaitsDependencies = job.Unmet.Count > 0;
        if (job.AwaitsDependencies)
            job.Reason = JobReason.Dependency;
        if (job.AwaitsDependencies)
            Coverage.Add("jobs blocked by dependencies again");
        if (job.State == JobState.Dead)
            Places.Return(job);
        WaitUntil(job, runAt, retry: false);
        job.DiesAt = job.StartedThisRun ? null : job.RunAt + job.Spec.ExpireAfterMs;
        OnJobChanged(job);
        Lines.BlockAgain(successor);
        return ResultCode.Ok;
    }
}
