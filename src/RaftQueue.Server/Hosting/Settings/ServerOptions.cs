using System.ComponentModel.DataAnnotations;
using System.Diagnostics.Metrics;
using System.Net;
using RaftQueue.Faktory;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// The validated settings of one node. Each property with a range attribute is bound to the setting of the same name.
/// </summary>
public sealed record ServerOptions
{
    public required string ClusterId { get; init; }

    public required int NodeId { get; init; }

    public required string DataDirectory { get; init; }

    /// <summary>The HTTP listen address. <c>*</c> means all addresses.</summary>
    public required HttpAddress Http { get; init; }

    /// <summary>The Faktory listen address, or null if Faktory is disabled. It uses TLS if HTTP does.</summary>
    public HttpAddress? Faktory { get; init; }

    /// <summary>
    /// The password that Faktory clients must present, derived from the admin tokens, or null if they need none.
    /// </summary>
    public FaktoryPassword? FaktoryPassword { get; init; }

    /// <summary>The peer listen address, as <c>host:port</c>.</summary>
    public required string Peer { get; init; }

    /// <summary>The certificate for TLS between nodes, or null if that traffic is unencrypted.</summary>
    public PeerCertificate? PeerTls { get; init; }

    /// <summary>
    /// The shared secret with which nodes authenticate each other. If this and <see cref="PeerTls"/> are both null, any client
    /// that can reach <see cref="Peer"/> can claim to be a node.
    /// </summary>
    public ClusterSecret? ClusterSecret { get; init; }

    /// <summary>The token that clients must present, or null if no authentication is required.</summary>
    public AdminToken? AdminToken { get; init; }

    /// <summary>A second token that is accepted while <see cref="AdminToken"/> is being rotated, or null.</summary>
    public AdminToken? PreviousAdminToken { get; init; }

    /// <summary>Removes the configured tokens from text that a client sent, before it is logged or stored.</summary>
    internal string RedactTokens(string text)
    {
        text = AdminToken?.Redact(text) ?? text;
        return PreviousAdminToken?.Redact(text) ?? text;
    }

    /// <summary>Whether clients on other machines may connect without a token.</summary>
    public bool AllowAnonymous { get; init; }

    /// <summary>Additional host names for this node, such as a load balancer's; see <see cref="HostNames"/>.</summary>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>The proxies whose <c>X-Forwarded-Host</c> and <c>X-Forwarded-Proto</c> headers are trusted.</summary>
    public IReadOnlyList<IPNetwork> TrustedProxies { get; init; } = [];

    /// <summary>The initial members, which apply only to the first start with a new data directory.</summary>
    public required IReadOnlyList<MemberSetting> Members { get; init; }

    /// <summary>
    /// Whether this node joins a running cluster and waits to be added. Members then lists that cluster's nodes, with or without
    /// this one.
    /// </summary>
    public bool Join { get; init; }

    /// <summary>Whether the addresses in Members replace the stored ones. Only <c>raftqueue dev</c> sets it.</summary>
    public bool MembersMoved { get; init; }

    [Range(1, 256)]
    public int Shards { get; init; } = 1;

    public int HeartbeatMs { get; init; } = 50;

    public int ElectionTimeoutMs { get; init; } = 300;

    /// <summary>
    /// Whether a write is acknowledged once a majority has received it, before it is synced to their disks. This reduces latency,
    /// but a power failure can then lose acknowledged writes.
    /// </summary>
    public bool QuorumMemory { get; init; }

    /// <summary>The memory available for caching the pages of the job state. Pages that do not fit stay on disk.</summary>
    [Range(MemoryBudget.MinMiB, 1 << 24)]
    public int MemoryBudgetMiB { get; init; } = MemoryBudget.MaxDefaultMiB;

    /// <summary>The memory limit of the process, or null if it has none. It is not a setting.</summary>
    public long? MemoryLimitMiB { get; init; }

    /// <summary>The size of one shard's state above which new work is rejected, or null to derive it from the volume.</summary>
    public int? MaxStateMiB { get; init; }

    /// <summary>How long a request waits for a leader before it fails with 503.</summary>
    [Range(0, 600_000)]
    public int LeaderWaitMs { get; init; } = 3000;

    /// <summary>How long a request waits for its write to be committed before it fails with 504 (outcome unknown).</summary>
    [Range(100, 600_000)]
    public int RequestTimeoutMs { get; init; } = 10_000;

    [Range(16, 1_000_000)]
    public int MaxPendingRequests { get; init; } = 16_384;

    [Range(1, 65_536)]
    public int MaxPendingMiB { get; init; } = 24;

    /// <summary>How long a graceful shutdown waits for requests in flight.</summary>
    [Range(0, 600_000)]
    public int DrainMs { get; init; } = 5000;

    /// <summary>How long the node keeps serving after SIGTERM while it reports that it is not ready.</summary>
    [Range(0, 600_000)]
    public int ShutdownDelayMs { get; init; }

    /// <summary>Whether Kestrel accepts the connections on Linux too, instead of the listener that sheds them early.</summary>
    public bool UseKestrelListener { get; init; }

    public HttpLimits HttpLimits { get; init; } = new();

    public RequestLimits Limits { get; init; } = new();

    // The following settings are cluster-wide: the leader replicates its own values if they differ from those in the replicated
    // state. IdempotencyWindowMs has a minimum so that a key outlasts a client's retries during an outage.
    [Range(Jobs.JobLimits.MinIdempotencyMs, RequestLimits.MaxDurationMs)]
    public long IdempotencyWindowMs { get; init; } = 3_600_000;

    [Range(0, 1_000_000_000)]
    public long MaxIdempotencyKeys { get; init; } = 10_000_000;

    [Range(1, 1_000_000)]
    public long MaxQueues { get; init; } = 10_000;

    [Range(0, RequestLimits.MaxDurationMs)]
    public long DefaultKeepMs { get; init; } = 3_600_000;

    /// <summary>Null retains a job that died of failures until someone retries or deletes it.</summary>
    public long? DefaultKeepDeadMs { get; init; }

    [Range(0, 1_000_000_000)]
    public long DefaultKeepFinished { get; init; } = 1_000_000;

    [Range(1, 1_000_000)]
    public int DefaultMaxAttempts { get; init; } = 25;

    [Range(100, 12 * 3_600_000)]
    public long DefaultLeaseMs { get; init; } = 30_000;

    /// <summary>The newest cluster version that the node supports. It is not a setting; only tests change it.</summary>
    internal byte MaxClusterVersion { get; init; } = ClusterVersions.Newest;

    /// <summary>The size of a log segment. It is not a setting; tests lower it, because a node fills four with zeros.</summary>
    internal long WalSegmentBytes { get; init; } = NodeOptions.DefaultWalSegmentBytes;

    /// <summary>A clock whose wall time is the cluster time. It is not a setting; a test gives all nodes the same one.</summary>
    internal IClock? TestClock { get; init; }

    /// <summary>Whether the node runs inside an application, without a peer network. It is not a setting.</summary>
    internal bool IsEmbedded { get; init; }

    /// <summary>Whether the node is alone in its process, and so may resize the thread pool. It is not a setting.</summary>
    internal bool OwnsThreadPool { get; init; }

    /// <summary>See <see cref="NodeOptions.Meter"/>. It is not a setting.</summary>
    internal Meter? Meter { get; init; }

    /// <summary>The certificate for clients, which the host loads when it starts, or null without HTTPS.</summary>
    internal HttpsCertificate? HttpsCertificate { get; init; }

    /// <summary>How often the certificate files are checked for changes. It is not a setting; tests lower it.</summary>
    internal TimeSpan CertificateCheckInterval { get; init; } = TimeSpan.FromSeconds(10);
}
