namespace RaftQueue.Runtime;

/// <summary>
/// A limit at which a node refuses work. The metrics, the log, <c>GET /v1/cluster</c> and the dashboard report every bound in the
/// same way. A new bound needs a row in <see cref="CapacityReader"/> and in the runbook.
/// </summary>
/// <param name="Name">The stable name in metrics and responses. It ends in <c>bytes</c> if the bound is a size.</param>
/// <param name="Advice">What is refused at the limit, and what an operator can do about it.</param>
public sealed record Bound(string Name, string Advice)
{
    private const string SlowCluster = "Reduce the load, or check the nodes' disks and CPU.";

    public static readonly Bound StateBytes = new(
        "state_bytes",
        "At the limit, enqueues are rejected and scheduled runs are postponed. "
            + "Drain or purge queues, delete dead jobs, or raise MaxStateMiB."
    );
    public static readonly Bound DiskBytes = new(
        "disk_bytes",
        "When the disk is full, enqueues are rejected and scheduled runs are postponed. Enlarge the volume, or purge queues."
    );
    public static readonly Bound Queues = new(
        "queues",
        "At the limit, no queue can be created. Delete unused queues, or raise MaxQueues."
    );
    public static readonly Bound Schedules = new(
        "schedules",
        "At the limit, no schedule can be created. Delete unused schedules."
    );
    public static readonly Bound Limits = new(
        "limits",
        "At the limit, no named limit can be created. Delete unused limits, or cover many with a name that ends in *."
    );
    public static readonly Bound TokenSecrets = new(
        "token_secrets",
        "At the limit, no token can be created or rotated. Delete unused tokens."
    );
    public static readonly Bound RunningOperations = new(
        "running_operations",
        "At the limit, purges, redrives, bulk changes and queue deletions are rejected until a running one has finished."
    );
    public static readonly Bound IdempotencyKeys = new(
        "idempotency_keys",
        "At the limit, the oldest keys are evicted. If they are less than five minutes old, new jobs are rejected instead. "
            + "Find the clients that send a new key with every request, or raise MaxIdempotencyKeys."
    );
    public static readonly Bound LogSegments = new(
        "log_segments",
        $"Above the limit, new work is rejected until a checkpoint covers the log. {SlowCluster}"
    );
    public static readonly Bound Proposals = new(
        "proposals",
        $"At the limit, the leader rejects new work from other nodes. {SlowCluster}"
    );
    public static readonly Bound ProposalBytes = new("proposal_bytes", Proposals.Advice);
    public static readonly Bound PendingRequests = new(
        "pending_requests",
        "At the limit, new work is rejected. Spread the clients over more nodes, or raise MaxPendingRequests."
    );
    public static readonly Bound PendingRequestBytes = new(
        "pending_request_bytes",
        "At the limit, new work is rejected. Send fewer large requests at a time, or raise MaxPendingMiB."
    );
    public static readonly Bound PendingReads = new("pending_reads", $"At the limit, reads are rejected. {SlowCluster}");
    public static readonly Bound WaitingLeases = new(
        "waiting_leases",
        "At the limit, lease requests are rejected. Use fewer workers that each lease more jobs at a time."
    );
    public static readonly Bound WaitingLeaseBytes = new(
        "waiting_lease_bytes",
        "At the limit, lease requests are rejected. Use fewer workers, or let each of them list fewer queues."
    );
    public static readonly Bound Backups = new("backups", "At the limit, further backups are rejected until one has finished.");
    public static readonly Bound Connections = new(
        "connections",
        "At the limit, new connections cannot enqueue, lease or read. "
            + "Spread the clients over more nodes, or raise HttpLimits:MaxConnections."
    );
    public static readonly Bound LongPolls = new(
        "long_polls",
        "At the limit, requests that would wait for jobs, results or events are rejected. "
            + "Use fewer workers that each lease more jobs at a time, or raise HttpLimits:MaxConnections."
    );
    public static readonly Bound RequestBodyBytes = new(
        "request_body_bytes",
        "At the limit, large requests wait and are then rejected. Send fewer at a time, or raise HttpLimits:MaxBodiesMiB."
    );
    public static readonly Bound ResponseBytes = new(
        "response_bytes",
        "At the limit, large reads and leases wait and are then rejected. "
            + "Find the clients that read slowly, or raise HttpLimits:MaxResponsesMiB."
    );
}
