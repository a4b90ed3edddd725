using Hangfire;
using Hangfire.Client;
using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>Turns the creation of a Hangfire job, which consists of several storage calls, into one enqueue.</summary>
internal sealed class JobCreation(StorageConnection connection)
{
    /// <summary>The id that election filters see before the job exists.</summary>
    public const string PendingId = "pending";

    /// <summary>The longest duration that the cluster accepts.</summary>
    public static readonly TimeSpan Forever = TimeSpan.FromDays(36_500);

    /// <summary>
    /// Hangfire's filters decide whether a job is retried. The cluster's own limit only ends a job that keeps crashing its
    /// worker.
    /// </summary>
    private const int SpareAttempts = 100;

    private const int MaxRetries = 999_000;
    private const int MaxTypeLength = 128;

    private readonly Dictionary<string, Dictionary<string, string?>> _parameters = new(StringComparer.Ordinal);
    private CreatingContext? _context;
    private RaftQueueException? _unknownOutcome;

    /// <summary>The job that has been enqueued, but whose first state Hangfire has not yet committed.</summary>
    private (string Id, HangfireJob Job, IState State, string Queue)? _enqueued;

    public static string QueueOf(HangfireJob job, EnqueuedState state) =>
        state.Queue == EnqueuedState.DefaultQueue ? job.Queue ?? state.Queue : state.Queue;

    /// <summary>
    /// Returns the parameters of a job that is being created through this connection, or null for any other job.
    /// </summary>
    public Dictionary<string, string?>? ParametersOf(string id) =>
        _enqueued?.Id == id || id == PendingId ? _parameters.GetValueOrDefault(id) : null;

    public void Begin(CreatingContext context) => (_context, _unknownOutcome) = (context, null);

    /// <summary>Enqueues the job and returns its id, or returns null if an election filter has deleted it.</summary>
    public string? Create(HangfireJob job, IDictionary<string, string?> given)
    {
        if (_context is not { } context || !ReferenceEquals(context.Job, job))
        {
            throw Unsupported.Feature(
                "creating a job without Hangfire's global filter providers",
                "Use IBackgroundJobClient with JobFilterProviders.Providers, and add your own provider with UseFilterProvider."
            );
        }

        // BackgroundJobClient.RetryAttempts would send the job again, although the first request may have enqueued it.
        if (_unknownOutcome is not null)
            throw _unknownOutcome;
        Unsupported.ThrowIfInTransaction();
        var parameters = new Dictionary<string, string?>(given, StringComparer.Ordinal);
        IState state = Elect(job, parameters, context.InitialState ?? TriggeredState(context), current: null);
        if (state is DeletedState)
            return null;
        (string queue, NewJob newJob) = Translate(job, parameters, state);
        try
        {
            string id = Blocking.Wait(() => connection.Storage.Client.EnqueueAsync(queue, newJob)).Id;
            _enqueued = (id, job, state, queue);
            _parameters[id] = parameters;
            return id;
        }
        catch (RaftQueueException exception) when (exception.IsOutcomeUnknown)
        {
            _unknownOutcome = exception;
            throw;
        }
    }

    /// <summary>Hangfire applies the first state of a job right after it has started a transaction.</summary>
    public void OnTransactionStarted()
    {
        if (_enqueued is { } enqueued)
            CreationFilters.ReplayElection(enqueued.Job, enqueued.State);
    }

    /// <summary>Returns true if the change sets the first state of a new job, which the enqueue has already done.</summary>
    public bool TryConfirm(StateChange change)
    {
        if (!_parameters.Remove(change.JobId))
            return false;
        if (_enqueued is { } enqueued && enqueued.Id == change.JobId && (change.Queue ?? enqueued.Queue) != enqueued.Queue)
        {
            throw Unsupported.Feature(
                $"changing the queue in an IApplyStateFilter, when job {enqueued.Id} is already in queue {enqueued.Queue}",
                "Change it in an IElectStateFilter."
            );
        }

        _enqueued = null;
        return true;
    }

    /// <summary>Runs the election filters for a job that does not exist yet. They may add to its parameters.</summary>
    public IState Elect(HangfireJob job, Dictionary<string, string?> parameters, IState candidate, string? current)
    {
        using IWriteOnlyTransaction transaction = connection.CreateWriteTransaction();
        var pending = new BackgroundJob(PendingId, job, DateTime.UtcNow, parameters);
        var context = new ElectStateContext(
            new ApplyStateContext(connection.Storage, connection, transaction, pending, candidate, current)
        );
        CreationFilters.ForgetElection();
        foreach (IElectStateFilter filter in FiltersOf<IElectStateFilter>(job))
        {
            // The cluster starts continuations itself.
            if (filter is ContinuationsSupportAttribute)
                continue;
            _parameters[PendingId] = parameters;
            filter.OnStateElection(context);
        }

        _parameters.Remove(PendingId);
        return context.CandidateState;
    }

    /// <summary>Returns the RaftQueue job for a method call, without its queue and due time.</summary>
    public NewJob Describe(HangfireJob job, JobPayload payload)
    {
        string type = $"{job.Type.Name.Split('`')[0]}.{job.Method.Name}";
        int retries = FiltersOf<AutomaticRetryAttribute>(job).Select(retry => retry.Attempts).DefaultIfEmpty().Max();
        return new NewJob
        {
            Type = type.Length <= MaxTypeLength ? type : type[^MaxTypeLength..],
            Payload = JsonText.From(payload, JobPayload.Json),
            Limits = connection.Storage.Locks.LimitsOf(job) is { Count: > 0 } limits ? limits : null,
            MaxAttempts = Math.Min(retries, MaxRetries) + SpareAttempts,
            Keep = connection.Storage.JobExpirationTimeout < Forever ? connection.Storage.JobExpirationTimeout : Forever,
            KeepDead = Forever, // Hangfire never expires a failed job.
        };
    }

    public static IEnumerable<T> FiltersOf<T>(HangfireJob job) =>
        JobFilterProviders.Providers.GetFilters(job).Select(filter => filter.Instance).OfType<T>();

    private static DependencyFailureBehavior? FailureBehaviorOf(JobContinuationOptions options) =>
        options switch
        {
            JobContinuationOptions.OnlyOnSucceededState => null,
            JobContinuationOptions.OnlyOnDeletedState => throw Unsupported.Feature(
                "JobContinuationOptions.OnlyOnDeletedState",
                "Use OnAnyFinishedState and check the parent's state in the continuation, or use an IApplyStateFilter."
            ),
            _ => DependencyFailureBehavior.Run,
        };

    /// <summary>A manual trigger creates its job without a state, and enqueues it afterward.</summary>
    private EnqueuedState TriggeredState(CreatingContext context) =>
        context.Parameters.TryGetValue(JobParameters.RecurringJobId, out object? id) && id is string recurringJobId
            ? connection.Recurring.InitialStateOf(recurringJobId)
            : throw Unsupported.Feature("creating a job without a state", "Use IBackgroundJobClient.Create.");

    /// <summary>
    /// A job needs its queue from the start, so the elections that Hangfire would hold when the job stops waiting are held now.
    /// </summary>
    private (string Queue, NewJob Job) Translate(HangfireJob job, Dictionary<string, string?> parameters, IState state)
    {
        var awaiting = state as AwaitingState;
        if (awaiting is not null)
            state = Elect(job, parameters, awaiting.NextState, awaiting.Name);
        var scheduled = state as ScheduledState;

        // Hangfire moves a scheduled job that names its queue there without an election, so [Queue] does not override it.
        if (scheduled is not null)
            state = job.Queue is null
                ? Elect(job, parameters, new EnqueuedState(), scheduled.Name)
                : new EnqueuedState(job.Queue);
        if (state is not EnqueuedState enqueued)
            throw Unsupported.Feature($"the state {state.Name} for a new job", "Use Enqueue, Schedule or ContinueJobWith.");
        NewJob newJob = Describe(job, JobPayload.Of(job, parameters)) with
        {
            Delay = scheduled is null ? null : StateChange.DelayOf(scheduled),
            DependsOn = awaiting is null ? null : [awaiting.ParentId],
            OnDependencyFailure = awaiting is null ? null : FailureBehaviorOf(awaiting.Options),
        };
        return (QueueOf(job, enqueued), newJob);
    }
}
