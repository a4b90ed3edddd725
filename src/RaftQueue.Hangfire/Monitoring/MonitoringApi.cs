using Hangfire.States;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire;

/// <summary>Answers Hangfire's monitoring API from the cluster's counters and job listings. Thread-safe.</summary>
internal sealed class MonitoringApi(RaftQueueStorage storage) : JobStorageMonitor
{
    private const int FirstJobsPerQueue = 5;

    private readonly JobSearch _search = new(storage.Client, storage.Leases);

    public override JobList<EnqueuedJobDto> EnqueuedJobs(string queue, int from, int perPage)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        return ListOf(Page(EnqueuedState.StateName, from, perPage, queue), job => job.ToEnqueued());
    }

    public override JobList<ScheduledJobDto> ScheduledJobs(int from, int count) =>
        ListOf(Page(ScheduledState.StateName, from, count), job => job.ToScheduled());

    public override JobList<ProcessingJobDto> ProcessingJobs(int from, int count) =>
        ListOf(Page(ProcessingState.StateName, from, count), job => job.ToProcessing());

    public override JobList<SucceededJobDto> SucceededJobs(int from, int count) =>
        ListOf(Page(SucceededState.StateName, from, count), job => job.ToSucceeded());

    public override JobList<FailedJobDto> FailedJobs(int from, int count) =>
        ListOf(Page(FailedState.StateName, from, count), job => job.ToFailed());

    public override JobList<DeletedJobDto> DeletedJobs(int from, int count) =>
        ListOf(Page(DeletedState.StateName, from, count), job => job.ToDeleted());

    public override JobList<AwaitingJobDto> AwaitingJobs(int from, int count)
    {
        // A listing omits the parent, so each job of the page is read again.
        IEnumerable<MonitoredJob> jobs = Page(AwaitingState.StateName, from, count)
            .Select(job => Find(job.Job.Id))
            .OfType<MonitoredJob>()
            .Where(job => job.State == AwaitingState.StateName);
        return ListOf(jobs, job => job.ToAwaiting(Find(job.Job.Dependencies[0].Id)?.State));
    }

    /// <summary>As in Hangfire.InMemory, there is no stage between Enqueued and Processing.</summary>
    public override JobList<FetchedJobDto> FetchedJobs(string queue, int from, int perPage) => new([]);

    public override long FetchedCount(string queue) => 0;

    public override long EnqueuedCount(string queue)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        return Count(EnqueuedState.StateName, queue);
    }

    public override long ScheduledCount() => Count(ScheduledState.StateName);

    public override long ProcessingCount() => Count(ProcessingState.StateName);

    public override long SucceededListCount() => Count(SucceededState.StateName);

    public override long FailedCount() => Count(FailedState.StateName);

    public override long DeletedListCount() => Count(DeletedState.StateName);

    public override long AwaitingCount() => Count(AwaitingState.StateName);

    public override JobDetailsDto? JobDetails(string jobId)
    {
        ArgumentNullException.ThrowIfNull(jobId);
        return Find(jobId)?.ToDetails(storage.Retention);
    }

    public override IList<QueueWithTopEnqueuedJobsDto> Queues() =>
        [.. Blocking.Wait(() => _search.QueuesAsync()).Select(queue => Describe(queue.Name))];

    public override StatisticsDto GetStatistics()
    {
        (Dictionary<string, long> counts, List<QueueInfo> queues) = Blocking.Wait(() =>
            _search.CountAsync(queue: null, "Enqueued", "Scheduled", "Processing", "Awaiting", "Failed", "Deleted")
        );
        using var connection = new StorageConnection(storage);
        return new StatisticsDto
        {
            Enqueued = counts.GetValueOrDefault(EnqueuedState.StateName),
            Scheduled = counts.GetValueOrDefault(ScheduledState.StateName),
            Processing = counts.GetValueOrDefault(ProcessingState.StateName),
            Awaiting = counts.GetValueOrDefault(AwaitingState.StateName),
            Failed = counts.GetValueOrDefault(FailedState.StateName),
            Deleted = counts.GetValueOrDefault(DeletedState.StateName),
            Succeeded = queues.Sum(queue => queue.SucceededTotal),
            Retries = queues.Sum(queue => queue.Retrying),
            Recurring = connection.GetSetCount(RecurringJobs.SetKey),
            Queues = queues.Count,
            Servers = Servers().Count,
        };
    }

    public override IList<ServerDto> Servers() => Blocking.Wait(storage.Servers.ListAsync);

    public override IDictionary<DateTime, long> SucceededByDatesCount() => throw Unsupported.Graphs();

    public override IDictionary<DateTime, long> FailedByDatesCount() => throw Unsupported.Graphs();

    public override IDictionary<DateTime, long> DeletedByDatesCount() => throw Unsupported.Graphs();

    public override IDictionary<DateTime, long> HourlySucceededJobs() => throw Unsupported.Graphs();

    public override IDictionary<DateTime, long> HourlyFailedJobs() => throw Unsupported.Graphs();

    public override IDictionary<DateTime, long> HourlyDeletedJobs() => throw Unsupported.Graphs();

    private static JobList<T> ListOf<T>(IEnumerable<MonitoredJob> jobs, Func<MonitoredJob, T> convert) =>
        new(jobs.Select(job => KeyValuePair.Create(job.Job.Id, convert(job))));

    private MonitoredJob? Find(string id) => Blocking.Wait(() => _search.FindAsync(id));

    private long Count(string state, string? queue = null) => Blocking.Wait(() => _search.CountAsync(queue, state)).Counts[state];

    private List<MonitoredJob> Page(string state, int from, int count, string? queue = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        return Blocking.Wait(() => _search.PageAsync(state, queue, from, count));
    }

    private QueueWithTopEnqueuedJobsDto Describe(string queue) =>
        new()
        {
            Name = queue,
            Length = EnqueuedCount(queue),
            FirstJobs = EnqueuedJobs(queue, from: 0, FirstJobsPerQueue),
        };
}
