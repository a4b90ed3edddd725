using Hangfire;
using Hangfire.Common;
using Hangfire.Server;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire;

/// <summary>
/// Implements <c>[DisableConcurrentExecution]</c> with named limits. Each resource is a limit of one running job, so a job that
/// cannot start waits in its queue instead of occupying a worker.
/// </summary>
/// <remarks>A group would not apply across queues, and would block other jobs while one waits for its retry.</remarks>
internal sealed class ConcurrencyLimits(RaftQueueStorage storage)
{
    private const string Prefix = "hangfire:lock:";
    private const string Pattern = Prefix + "*";

    /// <summary>Why the limits may not be in effect, or null if they are.</summary>
    private volatile RaftQueueException? _denied;

    /// <summary>
    /// Returns the limits of a new job. A resource is named after the arguments that a worker will deserialize, which can be
    /// formatted differently: the decimal 10 becomes 10.0.
    /// </summary>
    public IReadOnlyList<string> LimitsOf(HangfireJob job, JobPayload payload)
    {
        try
        {
            return JobCreation.FiltersOf<DisableConcurrentExecutionAttribute>(job).Any()
                ? LimitsOf(payload.ToInvocationData().DeserializeJob())
                : [];
        }
        catch (JobLoadException)
        {
            return LimitsOf(job); // Only a worker has to be able to read the arguments.
        }
    }

    /// <summary>
    /// Defines the limit unless it exists. A worker calls this before it leases jobs, because an undefined limit has no effect.
    /// A token that may not do so is reported only to the jobs that need the limit.
    /// </summary>
    public async Task DefineAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (await storage.Client.Administration.GetLimitAsync(Pattern, cancellationToken).ConfigureAwait(false) is null)
            {
                await storage
                    .Client.Administration.PutLimitAsync(
                        Pattern,
                        new() { Concurrency = 1, Scope = LimitScope.Cluster },
                        cancellationToken
                    )
                    .ConfigureAwait(false);
            }

            _denied = null;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            _denied = exception;
        }
    }

    /// <summary>
    /// Gives a running job exclusive use of the resource. Returns null if the job's lease already does, which it does not if the
    /// attribute was added or changed after the job was enqueued.
    /// </summary>
    public BorrowedPermit? Acquire(LeasedJob? leased, string resource)
    {
        string limit = Names.Encode(Prefix, resource);
        bool isHeld = leased?.Job.Limits.Contains(limit, StringComparer.Ordinal) == true;
        if (leased is null || (!isHeld && !LimitsOf(leased.Data.Job).Contains(limit, StringComparer.Ordinal)))
            throw Unsupported.Lock(resource);
        if (_denied is { } denied)
        {
            throw new InvalidOperationException(
                $"[DisableConcurrentExecution] needs the limit {Pattern}, which the worker could not read or define when it "
                    + "started. Give its token the roles read and operate and the pattern hangfire:*, and restart it.",
                denied
            );
        }

        return isHeld
            ? null
            : BorrowedPermit.Acquire(
                storage.Client,
                Names.Encode(Prefix, $"{leased.JobId}:{resource}"),
                limit,
                leased.Cancellation
            );
    }

    /// <summary>Lets the job's attributes lock their resources on a connection that records them.</summary>
    private IReadOnlyList<string> LimitsOf(HangfireJob job)
    {
        using var recorder = new RecordingConnection(storage);
        foreach (DisableConcurrentExecutionAttribute attribute in JobCreation.FiltersOf<DisableConcurrentExecutionAttribute>(job))
        {
            var pending = new BackgroundJob(JobCreation.PendingId, job, DateTime.UtcNow);
            attribute.OnPerforming(new PerformingContext(new(storage, recorder, pending, new JobCancellationToken(false))));
        }

        return [.. recorder.Resources.Select(resource => Names.Encode(Prefix, resource)).Distinct(StringComparer.Ordinal)];
    }

    private sealed class RecordingConnection(RaftQueueStorage storage) : StorageConnection(storage)
    {
        public List<string> Resources { get; } = [];

        public override IDisposable AcquireDistributedLock(string resource, TimeSpan timeout)
        {
            Resources.Add(resource);
            return NothingToRelease.Instance;
        }
    }
}
