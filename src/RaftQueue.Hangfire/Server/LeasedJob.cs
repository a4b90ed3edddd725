using Hangfire.Client;
using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>
/// One attempt of a job, as Hangfire's worker sees it. The states that the worker and its filters set are kept in memory, and
/// the last of them becomes the outcome of the lease.
/// </summary>
internal sealed class LeasedJob(JobRun run, JobPayload payload, JobData loaded) : IFetchedJob
{
    [ThreadStatic]
    private static LeasedJob? s_ofThread;

    private volatile StateChange? _change;
    private volatile bool _isDeleted;

    /// <summary>The job that the current thread was started for.</summary>
    public static LeasedJob? OfThread
    {
        get => s_ofThread;
        set => s_ofThread = value;
    }

    public QueueJob Job => run.Job;

    public string JobId => run.Job.Id;

    public JobParameters Parameters { get; } = new(run.Job, payload);

    /// <summary>The last state change that was committed, or null before the job has entered the Processing state.</summary>
    public StateChange? LastChange => _change;

    /// <summary>Whether the job was deleted or its lease was lost, so that this attempt must not change its state.</summary>
    public bool IsAborted => _isDeleted || run.IsCancelRequested || run.IsLeaseLost;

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
            IState state = IsAborted ? new DeletedState() : _change?.State ?? new EnqueuedState();
            return new StateData
            {
                Name = state.Name,
                Reason = state.Reason,
                Data = state.SerializeData(),
            };
        }
    }

    public void Apply(StateChange change) => _change = change;

    /// <summary>
    /// Records a deletion by this process, which the next lease extension would report too late for a short job.
    /// </summary>
    public void MarkDeleted() => _isDeleted = true;

    /// <summary>
    /// Runs the client filters for a job that a schedule fired, because the cluster could not run them when it created the job.
    /// The job is deleted if a filter cancels its creation.
    /// </summary>
    public void RunClientFilters(RaftQueueStorage storage, IJobFilterProvider filters)
    {
        if (payload.Recurring is not { } recurring || Parameters.ToDictionary().ContainsKey(JobParameters.Time))
            return;
        using var connection = new AdoptingConnection(storage, this);
        var context = new CreateContext(storage, connection, loaded.Job, initialState: null);
        context.Parameters[JobParameters.RecurringJobId] = recurring.Id;
        context.Parameters[JobParameters.Time] = (Job.ScheduledFor ?? Job.CreatedAt).ToUnixTimeSeconds();
        if (new BackgroundJobFactory(filters).Create(context) is null)
            Apply(new StateChange(JobId) { State = new DeletedState { Reason = "A client filter cancelled the job." } });
    }

    // The lease is finished with the attempt's outcome, after Hangfire's worker has returned.
    void IFetchedJob.RemoveFromQueue() { }

    void IFetchedJob.Requeue() { }

    void IDisposable.Dispose() { }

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
                leased.Parameters.Set(name, value);
            return leased.JobId;
        }
    }
}
