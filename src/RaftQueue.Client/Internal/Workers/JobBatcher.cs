namespace RaftQueue.Client;

/// <summary>
/// Combines the runs of single jobs into calls of a batch handler. Each job keeps its own slot and lease while it waits for its
/// batch. Thread-safe.
/// </summary>
/// <param name="handle">Processes a batch. Its token is signaled when the tokens of all its jobs are.</param>
/// <param name="discardOutcome">Undoes the outcome that a failed call has set, before the job is handled alone.</param>
internal sealed class JobBatcher<TItem>(
    BatchHandlerOptions options,
    Func<IReadOnlyList<TItem>, CancellationToken, Task> handle,
    Action<TItem>? discardOutcome = null
)
{
    private readonly Lock _lock = new();
    private Batch? _open;

    /// <summary>
    /// Adds a job to the open batch, and completes or fails with the call for that batch. If the token is signaled before that
    /// call, the job leaves the batch.
    /// </summary>
    public async Task RunAsync(TItem item, RunningJob running, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // Jobs that failed together tend to be retried together, so one bad job could otherwise make the others dead.
        if ((running.Job.Failures > 0 && running.Job.Failures + 1 >= running.Job.MaxAttempts) || Suspects.Includes(running.Job))
        {
            await handle([item], cancellationToken).ConfigureAwait(false);
            return;
        }

        var member = new Member(item, running, cancellationToken);
        Batch batch;
        lock (_lock)
        {
            batch = _open ??= new Batch(options.MaxWait, running.OpenBatches, Close);
            batch.Members.Add(member);
            batch.SetWaiting(batch.Members.Count);
            if (++batch.Interested == options.MaxSize)
                Close(batch);
        }

        running.OpenBatches?.CloseFullestIfAllSlotsWait();
        using CancellationTokenRegistration leave = cancellationToken.Register(() => Leave(batch, member, cancellationToken));
        using CancellationTokenRegistration flush = running.FlushBatch.Register(() => Close(batch));
        await member.Task.ConfigureAwait(false);
    }

    private void Close(Batch batch)
    {
        lock (_lock)
        {
            if (_open != batch)
                return;
            _open = null;
            batch.SetWaiting(0);
        }

        batch.Timer.Dispose();

        // The call belongs to no single job, so it must not inherit the trace or the log scope of this one.
        if (batch.Members.Count > 0)
            ThreadPool.UnsafeQueueUserWorkItem(closed => _ = CallAsync(closed), batch, preferLocal: false);
    }

    private void Leave(Batch batch, Member member, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            bool isLast = --batch.Interested == 0;
            if (_open == batch)
            {
                batch.Members.Remove(member);
                batch.SetWaiting(batch.Members.Count);
                member.SetCanceled(cancellationToken);
                if (isLast)
                    Close(batch);
                return;
            }

            if (!isLast)
                return;
        }

        batch.Cancellation.Cancel();
    }

    private async Task CallAsync(Batch batch)
    {
        RunningJob.BatchCall.Value = batch;
        StepGate.EnterHandler();
        try
        {
            await HandleAsync(batch.Members, batch.Cancellation.Token).ConfigureAwait(false);
            batch.Members.ForEach(member => member.SetResult());
        }
        catch (Exception exception)
        {
            // A misused step, cursor or wait is also a permanent error, and has decided the outcome of its own job.
            bool isPermanent =
                PermanentFailureException.IsPermanent(exception)
                || batch.Members.Exists(member => member.Job.Resumable?.Outcome is JobOutcome.Failure { Final: true });
            foreach (Member member in batch.Members)
            {
                if (isPermanent && batch.Members.Count > 1 && member.Job.Resumable?.Outcome is null)
                    await CallAloneAsync(member).ConfigureAwait(false);
                else
                    member.SetException(exception);
            }
        }
    }

    private async Task CallAloneAsync(Member member)
    {
        member.Job.DiscardedBatchCall = RunningJob.BatchCall.Value;
        RunningJob.BatchCall.Value = null;
        try
        {
            member.Job.DiscardFollowUps(member.EarlierFollowUps, keepIfDead: false);
            member.Job.Resumable?.ForgetNames();
            discardOutcome?.Invoke(member.Item);
            member.CancellationToken.ThrowIfCancellationRequested();
            await HandleAsync([member], member.CancellationToken).ConfigureAwait(false);
            member.SetResult();
        }
        catch (Exception exception)
        {
            member.SetException(exception);
        }
    }

    /// <summary>Calls the handler. If one job abandons the call, the others must not wait for it forever.</summary>
    private async Task HandleAsync(List<Member> members, CancellationToken cancellationToken)
    {
        Task call = handle(members.ConvertAll(member => member.Item), cancellationToken);
        if (await Task.WhenAny([call, .. members.Select(member => member.Job.Abandoned.Task)]).ConfigureAwait(false) != call)
            throw new JobInterruptedException("The batch handler keeps calling the steps of a run that has ended.");
        await call.ConfigureAwait(false);
    }

    private sealed class Member(TItem item, RunningJob job, CancellationToken cancellationToken)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TItem Item => item;

        public RunningJob Job { get; } = job;

        /// <summary>The number of follow-up jobs that middleware added before the job joined the batch.</summary>
        public int EarlierFollowUps { get; } = job.FollowUpCount;

        public CancellationToken CancellationToken => cancellationToken;
    }

    private sealed class Batch
    {
        private readonly OpenBatches? _openBatches;
        private readonly Action _close;

        public Batch(TimeSpan maxWait, OpenBatches? openBatches, Action<Batch> close)
        {
            _openBatches = openBatches;
            _close = () => close(this);
            Timer = TimeProvider.System.CreateTimer(_ => _close(), state: null, maxWait, Timeout.InfiniteTimeSpan);
        }

        public ITimer Timer { get; }

        public List<Member> Members { get; } = [];

        public CancellationTokenSource Cancellation { get; } = new();

        /// <summary>The number of jobs whose tokens have not been signaled.</summary>
        public int Interested { get; set; }

        public void SetWaiting(int jobs) => _openBatches?.SetSize(_close, jobs);
    }
}
