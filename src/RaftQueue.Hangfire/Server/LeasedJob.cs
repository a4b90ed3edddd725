using Hangfire;
using Hangfire.Client;
using Hangfire.Common;
using Hangfire.Logging;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>
/// One attempt of a job, as Hangfire's worker sees it. The states that the worker and its filters set are kept in memory, and
/// the last of them becomes the outcome of the lease.
/// </summary>
internal sealed class LeasedJob(RunningJob running, JobPayload payload, JobData loaded, CancellationToken cancellationToken)
    : IFetchedJob
{
    /// <summary>The waiting state of a job that a schedule fired, which has had no state for the filters.</summary>
    private const string Created = "Created";

    [ThreadStatic]
    private static LeasedJob? s_ofThread;

    private readonly Lock _progressLock = new();
    private JsonText? _savedProgress;
    private volatile StateChange? _change;
    private volatile bool _isDeleted;

    /// <summary>The job that the current thread is running.</summary>
    public static LeasedJob? OfThread
    {
        get => s_ofThread;
        set => s_ofThread = value;
    }

    public JobInfo Job => running.Job;

    public string JobId => running.Job.Id;

    /// <summary>Signaled when the job is deleted, its lease is lost or the server stops it.</summary>
    public CancellationToken Cancellation => cancellationToken;

    public JobParameters Parameters { get; } = new(running.Job, payload);

    /// <summary>Whether the method or its server filters are running, so that the outcome may be far off.</summary>
    public bool IsPerforming { get; set; }

    /// <summary>The last state change that was committed, or null before the first one of this attempt.</summary>
    public StateChange? LastChange => _change;

    /// <summary>Whether the job was deleted or its lease was lost, so that this attempt must not change its state.</summary>
    public bool IsAborted => _isDeleted || running.IsCancelRequested || running.IsLeaseLost;

    public JobData Data =>
        new()
        {
            State = StateData.Name,
            Job = loaded.Job,
            InvocationData = loaded.InvocationData,
            CreatedAt = loaded.CreatedAt,
            ParametersSnapshot = Parameters.ToDictionary(),
        };

    public StateData StateData
    {
        get
        {
            IState state = IsAborted
                ? new DeletedState()
                : _change?.State
                    ?? (WaitingState == ScheduledState.StateName ? new ScheduledState(TimeSpan.Zero) : new EnqueuedState());
            return new StateData
            {
                Name = state.Name,
                Reason = state.Reason,
                Data = state.SerializeData(),
            };
        }
    }

    private string? WaitingState => Parameters.ToDictionary().GetValueOrDefault(JobParameters.WaitingState);

    public void Apply(StateChange change)
    {
        _change = change;
        string? waiting = (change.State as ScheduledState)?.Name;
        if (waiting != WaitingState)
            Parameters.Set(JobParameters.WaitingState, waiting);
    }

    /// <summary>Sets a parameter, which <see cref="SaveParametersAsync"/> or the attempt's outcome makes durable.</summary>
    public void SetParameter(string name, string? value)
    {
        lock (_progressLock)
        {
            Parameters.Set(name, value);
            running.Progress = Parameters.ToSnapshot(Job).ToProgress();
        }
    }

    /// <inheritdoc cref="JobParameters.SaveWith"/>
    public string SaveParametersWith(string text, ExceptionInfo? deletionCause = null) =>
        Parameters.SaveWith(running, text, deletionCause);

    /// <summary>Saves the parameters as a <see cref="ParameterSnapshot"/>, unless they are saved already.</summary>
    public async Task SaveParametersAsync(RaftQueueClient client)
    {
        Extend report;
        lock (_progressLock)
        {
            // A success clears the resume state, which has the parameters of earlier attempts.
            if (Parameters.HasPrivate)
                running.Progress ??= Parameters.ToSnapshot(Job).ToProgress();
            if (running.Progress == _savedProgress)
                return;
            report = running.NewReport(Job.Lease!.Remaining!.Value, running.Progress);
            if (IsPerforming)
            {
                // The worker numbers the write, because the cluster would ignore the outcome's state if its number were lower.
                JsonText state = Parameters.ToSnapshot(Job).ToResumeState(Job);
                report = report with { ResumeState = state, ResumeSequence = running.GetOrCreateState().Set(() => state) };
            }
        }

        string problem;
        try
        {
            LeaseResult result = await client.Leases.ExtendAsync(report).ConfigureAwait(false);
            if (result.Status == LeaseStatus.Ok)
            {
                if (report.ResumeSequence is { } sequence)
                    running.GetOrCreateState().Confirm(sequence, document: null);
                lock (_progressLock)
                    _savedProgress = report.Progress;
                return;
            }

            problem = result.Detail ?? result.Status.ToString();
        }
        catch (RaftQueueException exception)
        {
            problem = exception.Message;
        }

        LogProvider.GetLogger("RaftQueue.Hangfire").Warn($"The parameters that job {JobId} has set may be lost: {problem}");
    }

    /// <summary>
    /// Runs the filters that could not run when the cluster created the job or made it ready. Returns false if they have elected
    /// a state other than Enqueued, or the job is already deleted. The job fails if a filter needs an unsupported feature.
    /// </summary>
    public bool RunMissedFilters(RaftQueueStorage storage, IJobFilterProvider filters)
    {
        using IDisposable? stateLock = storage.StateLocks.Acquire(JobId, Timeout.InfiniteTimeSpan);
        if (storage.Leases.WasDeleted(Job))
            MarkDeleted();
        if (IsAborted)
            return false;
        try
        {
            RunClientFilters(storage, filters);
            if (_change is null)
                RunStateFilters(storage, filters);
        }
        catch (Exception exception) when (Unsupported.IsCauseOf(exception))
        {
            Apply(new StateChange(JobId) { State = new FailedState(exception) });
        }

        return _change?.State is null or EnqueuedState;
    }

    /// <summary>
    /// Records a deletion by this process, which the next lease extension would report too late for a short job.
    /// </summary>
    public void MarkDeleted() => _isDeleted = true;

    // The lease is finished with the attempt's outcome, after Hangfire's worker has returned.
    void IFetchedJob.RemoveFromQueue() { }

    void IFetchedJob.Requeue() { }

    void IDisposable.Dispose() { }

    /// <summary>Runs the client filters for a job that a schedule fired, and deletes it if they cancel its creation.</summary>
    private void RunClientFilters(RaftQueueStorage storage, IJobFilterProvider filters)
    {
        if (payload.Recurring is not { } recurring || Parameters.ToDictionary().ContainsKey(JobParameters.Time))
            return;
        using var connection = new AdoptingConnection(storage, this);
        var context = new CreateContext(storage, connection, loaded.Job, initialState: null);
        context.Parameters[JobParameters.RecurringJobId] = recurring.Id;
        context.Parameters[JobParameters.Time] = (Job.ScheduledFor ?? Job.CreatedAt).ToUnixTimeSeconds();
        if (new BackgroundJobFactory(filters).Create(context) is null)
            Apply(new StateChange(JobId) { State = new DeletedState { Reason = "A client filter cancelled the job." } });
        else
            Parameters.Set(JobParameters.WaitingState, Created);
    }

    /// <summary>In Hangfire, a scheduled job that names its queue goes straight from Scheduled to Processing.</summary>
    private void RunStateFilters(RaftQueueStorage storage, IJobFilterProvider filters)
    {
        if (WaitingState is not { } waiting || (waiting == ScheduledState.StateName && loaded.Job.Queue is not null))
            return;
        using var connection = new StorageConnection(storage) { Leased = this };
        using IWriteOnlyTransaction transaction = connection.CreateWriteTransaction();
        var job = new BackgroundJob(JobId, loaded.Job, loaded.CreatedAt, Parameters.ToDictionary());
        new StateMachine(filters).ApplyState(
            new ApplyStateContext(
                storage,
                connection,
                transaction,
                job,
                new EnqueuedState(Job.Queue),
                waiting == Created ? null : waiting
            )
        );
        transaction.Commit();
    }

    /// <summary>Answers the creation of a job with the job that already exists, which receives the parameters.</summary>
    private sealed class AdoptingConnection(RaftQueueStorage storage, LeasedJob leased) : StorageConnection(storage)
    {
        public override string? CreateExpiredJob(
            HangfireJob job,
            IDictionary<string, string?> parameters,
            DateTime createdAt,
            TimeSpan expireIn
        )
        {
            if (!ReferenceEquals(job, leased.Data.Job))
                return base.CreateExpiredJob(job, parameters, createdAt, expireIn);
            foreach ((string name, string? value) in parameters.Where(each => each.Key != JobParameters.RecurringJobId))
                leased.SetParameter(name, value);
            return leased.JobId;
        }
    }
}
