using Hangfire.Server;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>
/// Hangfire opens a connection for each operation, such as creating a job, and uses it on one thread. The connection remembers
/// what the operation has read, because the transaction that follows names only the changes.
/// </summary>
internal class StorageConnection(RaftQueueStorage storage) : JobStorageConnection
{
    private readonly Dictionary<string, JobInfo> _observed = new(StringComparer.Ordinal);
    private BorrowedPermit? _permit;

    public RaftQueueStorage Storage => storage;

    public JobCreation Creation => field ??= new JobCreation(this);

    public RecurringJobs Recurring => field ??= new RecurringJobs(this);

    /// <summary>The job that this connection's worker has leased, or null for a client's connection.</summary>
    public LeasedJob? Leased { get; set; }

    /// <summary>While a job is being deleted, the continuations of each job in its flow, so that it is read once.</summary>
    public ILookup<string, string>? AwaitingChildren { get; set; }

    public override IWriteOnlyTransaction CreateWriteTransaction() => new StorageTransaction(this);

    public override string? CreateExpiredJob(
        HangfireJob job,
        IDictionary<string, string?> parameters,
        DateTime createdAt,
        TimeSpan expireIn
    ) => Creation.Create(job, parameters);

    public override IFetchedJob FetchNextJob(string[] queues, CancellationToken cancellationToken) =>
        Leased = LeasedJob.OfThread ?? throw Unsupported.Server();

    /// <summary>
    /// Grants the lock of <c>[DisableConcurrentExecution]</c>, which is a limit, and those that Hangfire takes around its own
    /// updates. The latter do not exclude other processes, because each such update is one atomic request here.
    /// </summary>
    public override IDisposable AcquireDistributedLock(string resource, TimeSpan timeout)
    {
        if (StateLocks.JobIdOf(resource) is { } jobId)
            return storage.StateLocks.Acquire(jobId, timeout) ?? NothingToRelease.Instance;
        bool isHangfiresOwn = resource.StartsWith("lock:recurring-job:", StringComparison.Ordinal);
        if (isHangfiresOwn || storage.Locks.Acquire(Leased, resource) is not { } permit)
            return NothingToRelease.Instance;
        return _permit = permit;
    }

    public override JobData? GetJobData(string jobId)
    {
        if (Leased?.JobId == jobId)
            return Leased.Data;
        if (Read(jobId) is not { } job)
            return null;
        JobData data = StoredJob.DataOf(job);
        data.State = UncommittedJob.Is(job) ? null : StateNameOf(job);
        return data;
    }

    public override StateData? GetStateData(string jobId)
    {
        if (Leased?.JobId == jobId)
            return Leased.StateData;
        return Read(jobId) is { } job && !UncommittedJob.Is(job) ? StoredJob.StateOf(job, StateNameOf(job)) : null;
    }

    public override string? GetJobParameter(string id, string name)
    {
        if (Creation.ParametersOf(id) is { } parameters)
            return parameters.GetValueOrDefault(name);
        return (FindRunning(id)?.Parameters.ToDictionary() ?? GetJobData(id)?.ParametersSnapshot)?.GetValueOrDefault(name);
    }

    public override void SetJobParameter(string id, string name, string? value)
    {
        if (Creation.ParametersOf(id) is { } parameters)
        {
            parameters[name] = value;
            return;
        }

        try
        {
            LeasedJob? running = FindRunning(id);
            running?.SetParameter(name, value);
            if (running is null)
                Blocking.Wait(() => StoredJob.SetParameterAsync(storage.Client, id, name, value));
            else if (running.IsPerforming)
                Blocking.Wait(() => running.SaveParametersAsync(storage.Client));
        }
        catch (Exception exception) when (id == Creation.CreatedId)
        {
            JobCreation.LogAfterEnqueue(id, $"its parameter {name} may be missing. Set it in OnCreating.", exception);
        }
    }

    /// <summary>Returns the job as it was when Hangfire decided to change its state.</summary>
    public JobInfo? FindObserved(string jobId) => _observed.GetValueOrDefault(jobId) ?? Read(jobId);

    public override Dictionary<string, string>? GetAllEntriesFromHash(string key) => Recurring.Read(RecurringJobs.IdOf(key));

    public override string? GetValueFromHash(string key, string name)
    {
        RecurringJobs.RequireHangfiresField(name);
        return GetAllEntriesFromHash(key)?.GetValueOrDefault(name);
    }

    public override long GetHashCount(string key) => GetAllEntriesFromHash(key)?.Count ?? 0;

    public override HashSet<string> GetAllItemsFromSet(string key) => [.. Recurring.ListIds(key)];

    public override long GetSetCount(string key) => Recurring.Count(key);

    public override bool GetSetContains(string key, string value) => Recurring.ListIds(key).Contains(value);

    public override List<string> GetRangeFromSet(string key, int startingFrom, int endingAt) =>
        [.. Recurring.ListIds(key).Where((_, index) => index >= startingFrom && index <= endingAt)];

    public override string GetFirstByLowestScoreFromSet(string key, double fromScore, double toScore) =>
        throw Unsupported.Data(key);

    public override void SetRangeInHash(string key, IEnumerable<KeyValuePair<string, string>> keyValuePairs) =>
        throw Unsupported.Data(key);

    public override TimeSpan GetSetTtl(string key) => throw Unsupported.Data(key);

    public override TimeSpan GetHashTtl(string key) => throw Unsupported.Data(key);

    public override TimeSpan GetListTtl(string key) => throw Unsupported.Data(key);

    public override long GetListCount(string key) => throw Unsupported.Data(key);

    public override List<string> GetAllItemsFromList(string key) => throw Unsupported.Data(key);

    public override List<string> GetRangeFromList(string key, int startingFrom, int endingAt) => throw Unsupported.Data(key);

    public override long GetCounter(string key) => throw Unsupported.Data(key);

    public override void AnnounceServer(string serverId, ServerContext context) => throw Unsupported.Server();

    public override void RemoveServer(string serverId) => throw Unsupported.Server();

    public override void Heartbeat(string serverId) => throw Unsupported.Server();

    public override int RemoveTimedOutServers(TimeSpan timeOut) => throw Unsupported.Server();

    public override void Dispose()
    {
        Creation.End();

        // As in Hangfire, a lock ends with its connection at the latest.
        _permit?.Dispose();
        base.Dispose();
    }

    private LeasedJob? FindRunning(string jobId) => Leased?.JobId == jobId ? Leased : storage.Running.GetValueOrDefault(jobId);

    /// <summary>A state change starts from what the filters last saw. They see Processing only after the lease.</summary>
    private string StateNameOf(JobInfo job)
    {
        bool isUnstarted =
            storage.StateLocks.IsHeldByCurrentThread(job.Id)
            && !job.CancelRequested
            && storage.Leases.IsLocal(job)
            && FindRunning(job.Id)?.LastChange?.State is not ProcessingState;
        return Blocking.Wait(() =>
            Continuations.StateNameAsync(storage.Client, isUnstarted ? job with { State = JobState.Ready } : job)
        );
    }

    private JobInfo? Read(string jobId)
    {
        JobInfo? job = Blocking.Wait(() => StoredJob.FindAsync(storage.Client, jobId));
        if (storage.StateLocks.IsHeldByCurrentThread(jobId))
            job = Blocking.Wait(() => storage.Leases.AwaitOutcomeAsync(job)).Job;
        if (job is not null)
            _observed[jobId] = job;
        return job;
    }

    protected sealed class NothingToRelease : IDisposable
    {
        public static NothingToRelease Instance { get; } = new();

        public void Dispose() { }
    }
}
