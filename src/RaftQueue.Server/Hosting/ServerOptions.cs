using System.ComponentModel.DataAnnotations;
using System.Net;
using RaftQueue.Faktory;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>One node's settings, validated. Each property with a range is a setting of its name.</summary>
public sealed record ServerOptions
{
    public required string ClusterId { get; init; }

    public required int NodeId { get; init; }

    public required string DataDirectory { get; init; }

    /// <summary>Where HTTP is listened for; any address for <c>*</c>.</summary>
    public required HttpAddress Http { get; init; }

    /// <summary>Where clients of Faktory are listened for, with TLS where HTTP is; null: nowhere.</summary>
    public HttpAddress? Faktory { get; init; }

    /// <summary>Made of <see cref="AdminToken"/>; null: clients of Faktory need none.</summary>
    public FaktoryPassword? FaktoryPassword { get; init; }

    /// <summary>Where peers are listened for, <c>host:port</c>.</summary>
    public required string Peer { get; init; }

    /// <summary>Null: nodes speak in clear text with each other.</summary>
    public PeerCertificate? PeerTls { get; init; }

    /// <summary>Null: without <see cref="PeerTls"/> whoever reaches <see cref="Peer"/> may say that it is a node.</summary>
    public ClusterSecret? ClusterSecret { get; init; }

    /// <summary>Null: nobody needs a token.</summary>
    public AdminToken? AdminToken { get; init; }

    /// <summary>Others than this machine may ask without a token.</summary>
    public bool AllowAnonymous { get; init; }

    /// <summary>Other names of this node, as of a load balancer: see <see cref="HostNames"/>.</summary>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>Whose <c>X-Forwarded-Host</c> and <c>X-Forwarded-Proto</c> count.</summary>
    public IReadOnlyList<IPNetwork> TrustedProxies { get; init; } = [];

    /// <summary>Counts only for the first start of a new data directory.</summary>
    public required IReadOnlyList<MemberSetting> Members { get; init; }

    /// <summary>This node is new to a cluster that runs: it waits until it is added. Members are those of the cluster, with or without this one.</summary>
    public bool Join { get; init; }

    [Range(1, 256)]
    public int Shards { get; init; } = 1;

    public int HeartbeatMs { get; init; } = 50;

    public int ElectionTimeoutMs { get; init; } = 300;

    /// <summary>A reply means received by a majority, not yet on its disks.</summary>
    public bool QuorumMemory { get; init; }

    /// <summary>Memory for pages of the state; the others are on disk.</summary>
    [Range(16, 1 << 24)]
    public int MemoryBudgetMiB { get; init; } = 1024;

    /// <summary>How large the state of one shard may become, in memory and on disk, before new work is refused.</summary>
    [Range(16, 61_440)]
    public int MaxStateMiB { get; init; } = 32_768;

    /// <summary>How long a request waits for a leader before 503.</summary>
    [Range(0, 600_000)]
    public int LeaderWaitMs { get; init; } = 3000;

    /// <summary>When an undecided write is answered 504.</summary>
    [Range(100, 600_000)]
    public int RequestTimeoutMs { get; init; } = 10_000;

    [Range(16, 1_000_000)]
    public int MaxPendingRequests { get; init; } = 16_384;

    [Range(1, 65_536)]
    public int MaxPendingMiB { get; init; } = 24;

    /// <summary>How long a stop waits for what is under way.</summary>
    [Range(0, 600_000)]
    public int DrainMs { get; init; } = 5000;

    public HttpLimits HttpLimits { get; init; } = new();

    public RequestLimits Limits { get; init; } = new();

    // The leader writes these into the log when its own differ from what stands there.
    // The window also deduplicates messages between shards, so it must outlast an election and the pause of a backup.
    [Range(Jobs.JobLimits.LeastIdempotencyMs, RequestLimits.MaxDurationMs)]
    public long IdempotencyWindowMs { get; init; } = 3_600_000;

    [Range(0, 1_000_000_000)]
    public long MaxIdempotencyKeys { get; init; } = 10_000_000;

    [Range(1, 1_000_000)]
    public long MaxQueues { get; init; } = 10_000;

    [Range(0, RequestLimits.MaxDurationMs)]
    public long DefaultKeepMs { get; init; } = 3_600_000;

    [Range(0, RequestLimits.MaxDurationMs)]
    public long DefaultKeepDeadMs { get; init; } = 14L * 86_400_000;

    [Range(0, 1_000_000_000)]
    public long DefaultKeepFinished { get; init; } = 1_000_000;

    [Range(1, 1_000_000)]
    public int DefaultMaxAttempts { get; init; } = 25;

    [Range(100, 12 * 3_600_000)]
    public long DefaultLeaseMs { get; init; } = 30_000;
}
