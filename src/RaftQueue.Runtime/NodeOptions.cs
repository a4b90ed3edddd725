using System.Collections.ObjectModel;
using System.Diagnostics.Metrics;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The settings of one node. The code that loads them is responsible for validating them.</summary>
public sealed record NodeOptions
{
    public const long DefaultWalSegmentBytes = 64L * 1024 * 1024;

    public required string ClusterId { get; init; }

    public required NodeId NodeId { get; init; }

    public required string DataDirectory { get; init; }

    /// <summary>The address on which the node listens for peers, for example "127.0.0.1:9090".</summary>
    public required string PeerListen { get; init; }

    /// <summary>
    /// The URL at which clients reach this node, as advertised to the other nodes. If empty, they use the URL that was given when
    /// the node was added.
    /// </summary>
    public required string HttpAdvertised { get; init; }

    /// <summary>The maximum number of members in a cluster.</summary>
    public const int MaxMembers = 9;

    /// <summary>The initial members of a new cluster. Once the log contains a membership, it takes precedence.</summary>
    public required IReadOnlyList<MemberOptions> Members { get; init; }

    /// <summary>
    /// Whether this node joins a running cluster. It then waits to be added and never bootstraps a cluster. <see cref="Members"/>
    /// lists the nodes to contact.
    /// </summary>
    public bool Join { get; init; }

    /// <summary>
    /// Whether the addresses in <see cref="Members"/> take precedence over those in the log, for a development cluster that has
    /// moved to other ports. Who is a member, and with which incarnation, is still determined by the log alone.
    /// </summary>
    public bool MembersMoved { get; init; }

    /// <summary>Whether this node can never have peers. It then fails to start instead of waiting for a repair.</summary>
    public bool IsOnlyCopy { get; init; }

    public int Shards { get; init; } = 1;

    /// <summary>The newest cluster version that the node supports. Tests change it to act as another release.</summary>
    public byte MaxClusterVersion { get; init; } = ClusterVersions.Newest;

    public int HeartbeatMs { get; init; } = 50;

    public int ElectionTimeoutMs { get; init; } = 300;

    public Durability Durability { get; init; } = Durability.QuorumFsync;

    /// <summary>
    /// The memory, in MiB, that a shard uses in addition to its pages, for its log cache, recent state hashes and replica. This
    /// overhead is charged to <see cref="MemoryBudgetMiB"/> for every shard except the first.
    /// </summary>
    public const int ShardMiB = 2;

    /// <summary>
    /// The memory for job state pages, divided equally among the shards. Pages that do not fit stay on disk. Each shard except
    /// the first also takes <see cref="ShardMiB"/> from this budget as overhead, so a budget of less than twice that amount per
    /// shard leaves almost nothing for pages.
    /// </summary>
    public int MemoryBudgetMiB { get; init; } = 1024;

    /// <summary>The part of <see cref="MemoryBudgetMiB"/> that is used by the overhead of all shards except the first.</summary>
    public long OtherShardsMiB => (long)ShardMiB * (Shards - 1);

    /// <summary>
    /// A fixed number of resident pages per shard that overrides <see cref="MemoryBudgetMiB"/>. For tests that need a small
    /// cache.
    /// </summary>
    public int? ResidentPagesPerShard { get; init; }

    /// <summary>
    /// The limits and defaults that the state machine uses. The leader writes its own settings to the log if they differ from the
    /// replicated ones.
    /// </summary>
    public ReplicatedSettings Settings { get; init; } = new();

    /// <summary>The limit on a shard's state that fits the volume. If set, it replaces that of <see cref="Settings"/>.</summary>
    public int? DerivedMaxStateMiB { get; init; }

    /// <summary>The values of the settings that should be the same on all nodes, by name. Nodes warn about differences.</summary>
    public IReadOnlyDictionary<string, string> SharedSettings { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// The maximum number of this node's client requests in flight. Further requests are rejected as overloaded.
    /// </summary>
    public int MaxPendingRequests { get; init; } = 16_384;

    /// <summary>The maximum total size of the command bodies in flight. Further requests are rejected as overloaded.</summary>
    public long MaxPendingBytes { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// The maximum number of lease requests, from all nodes, that may wait on one shard's leader. Further requests are rejected
    /// as overloaded.
    /// </summary>
    public int MaxLeaseWaiters { get; init; } = 65_536;

    /// <summary>
    /// The approximate memory limit for waiting lease requests, in bytes. A single request may list a thousand queues.
    /// </summary>
    public long MaxLeaseWaiterBytes { get; init; } = 32 << 20;

    /// <summary>
    /// The maximum number of this node's client reads in flight. Further reads fail immediately, like reads that no leader
    /// confirmed in time.
    /// </summary>
    public int MaxOpenReads { get; init; } = 131_072;

    /// <summary>How long a request waits for a leader before it is rejected.</summary>
    public int LeaderWaitMs { get; init; } = 3_000;

    /// <summary>How long a submitted request may wait for its result before its outcome is reported as unknown.</summary>
    public int RequestTimeoutMs { get; init; } = 10_000;

    /// <summary>A checkpoint is requested when the log has grown by this much since the previous one.</summary>
    public int CheckpointLogMiB { get; init; } = 64;

    public long WalSegmentBytes { get; init; } = DefaultWalSegmentBytes;

    /// <summary>The size of a shard's entries in flight. On a full disk, they must leave room in the last log segment.</summary>
    public long MaxUncommittedBytes { get; init; } = DefaultWalSegmentBytes / 8;

    /// <summary>The meter for the node's histograms, or null for the process-wide one.</summary>
    public Meter? Meter { get; init; }

    /// <summary>This node's peer address in <see cref="Members"/>, or empty for a joining node that is not listed.</summary>
    internal string PeerAdvertised => Members.FirstOrDefault(member => member.Id == NodeId)?.Peer ?? "";

    /// <summary>Returns the addresses that replace a member's stored ones, or null if the stored ones apply.</summary>
    internal MemberOptions? MovedMember(NodeId id) => MembersMoved ? Members.FirstOrDefault(member => member.Id == id) : null;
}
