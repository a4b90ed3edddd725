using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The parameters that a seed generates for its run: the cluster's shape and the frequency of each fault (0 means never).
/// </summary>
internal sealed record SeedPlan
{
    /// <summary>
    /// The smallest send queue limit that a plan may use. It must hold the largest append message (1 MiB plus one more entry), or
    /// a lagging follower could never catch up.
    /// </summary>
    private const long MinQueuedBytes = 2_500_000;

    private const int MinResidentPages = PageStore.MinResidentPages;
    private const int UsualResidentPages = 24;
    private const int MaxResidentPages = 40;

    /// <summary>The maximum drift of a monotonic clock. Real clocks stay below a hundredth of this.</summary>
    public const long MaxDriftPpm = 50_000;

    public required int Nodes { get; init; }

    public required int Shards { get; init; }

    /// <summary>The length of the fault phase, excluding healing and draining.</summary>
    public required long DurationMs { get; init; }

    public required NetworkConditions NetworkConditions { get; init; }

    public required long FaultGapMs { get; init; }

    public required IReadOnlyList<(FaultPattern Pattern, int Weight)> Weights { get; init; }

    /// <summary>The number of pages per shard kept in memory, low enough that every run evicts pages.</summary>
    public required int ResidentPages { get; init; }

    /// <summary>The maximum number of client requests in flight on a node; more are rejected.</summary>
    public int MaxPendingRequests { get; init; } = 16_384;

    /// <summary>The maximum total body size of the client requests in flight on a node.</summary>
    public long MaxPendingBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>The maximum number of lease requests waiting on a shard's leader.</summary>
    public int MaxLeaseWaiters { get; init; } = 65_536;

    /// <summary>The maximum number of client reads in flight on a node.</summary>
    public int MaxOpenReads { get; init; } = 131_072;

    /// <summary>The maximum number of bytes queued for sending on a connection.</summary>
    public long MaxQueuedBytes { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// Whether the cluster uses quorum-memory durability, which acknowledges entries before they are synced. Power losses are
    /// then limited to those that this mode tolerates.
    /// </summary>
    public bool RepliesFromMemory { get; init; }

    /// <summary>
    /// Whether the run first heals only a bare majority of the nodes and requires them to make progress, before it heals the
    /// rest.
    /// </summary>
    public required bool HealsMajorityFirst { get; init; }

    /// <summary>
    /// The fault that the unhealed nodes keep while only a majority is healed (see <see cref="HealsMajorityFirst"/>); null picks
    /// one at random for each node.
    /// </summary>
    public FaultKind? Affliction { get; init; }

    /// <summary>
    /// The ids of the nodes whose wall clocks may be wrong. Cluster time follows the median clock, so these nodes are a minority,
    /// and only the first of them may have a clock that is ahead. A separate fault (<see cref="FaultPattern.SetWalls"/>) may set
    /// all clocks back together, which cannot make any job run early.
    /// </summary>
    public required IReadOnlyList<int> SkewedClocks { get; init; }

    /// <summary>The ids of the nodes that have longer timeouts than the others, as during a rolling change.</summary>
    public IReadOnlyList<int> SlowNodes { get; init; } = [];

    /// <summary>
    /// Whether a bit flips in one node's state, usually while too many nodes are down for a majority to decide which state is
    /// correct.
    /// </summary>
    public bool CorruptsState { get; init; }

    /// <summary>Whether every node starts on the previous release and the cluster is upgraded during the run.</summary>
    public bool MixesReleases { get; init; }

    /// <summary>The release on which the nodes start if <see cref="MixesReleases"/> is set.</summary>
    public byte PreviousRelease { get; init; } = Releases.Previous;

    public static SeedPlan Draw(RandomStreams streams)
    {
        SplitMix64 random = streams.Open("plan");
        bool OneIn(int many) => random.NextBelow(many) == 0;
        int nodes = OneIn(3) ? 5 : 3;
        SplitMix64 limits = streams.Open("limits");
        bool isSmall = limits.NextBelow(2) == 0;
        long Limit(long usual, long min, long spread) =>
            isSmall && limits.NextBelow(3) == 0 ? min + limits.NextBelow(spread) : usual;
        return new SeedPlan
        {
            MaxPendingRequests = (int)Limit(16_384, 2, 6),
            MaxPendingBytes = Limit(64L * 1024 * 1024, 2_000, 500_000),
            MaxLeaseWaiters = (int)Limit(65_536, 1, 3),
            MaxOpenReads = (int)Limit(131_072, 1, 2),
            MaxQueuedBytes = Limit(32L * 1024 * 1024, MinQueuedBytes, 8_000_000),
            RepliesFromMemory = streams.Open("durability").NextBelow(12) == 0,
            Nodes = nodes,
            Shards = OneIn(3) ? 3 : 1,
            DurationMs = 40_000 + random.NextBelow(25_000),
            NetworkConditions = DrawNetworkConditions(streams.Open("weather")) with
            {
                TransferBytesPerMs = DrawTransferSpeed(streams.Open("transfers")),
            },
            FaultGapMs = DrawGap(random),
            ResidentPages = UsualResidentPages + (int)random.NextBelow(MaxResidentPages + 1 - UsualResidentPages),
            HealsMajorityFirst = OneIn(2) | streams.Open("majority too").NextBelow(5) < 2,
            Weights = [.. Enum.GetValues<FaultPattern>().Select(pattern => (pattern, Weight(pattern, streams)))],
            SlowNodes = DrawSlowNodes(nodes, streams.Open("timeouts")),
            SkewedClocks = GenerateSkewedClocks(nodes, random),
            CorruptsState = streams.Open("spoiled state").NextBelow(12) == 0,
            MixesReleases = Releases.AreMixedIn(streams),
            PreviousRelease = Releases.PreviousIn(streams),
        };
    }

    /// <summary>
    /// Returns the number of pages per shard to keep in memory. If the workload caps the state's size, this is the minimum
    /// allowed, so that pages are still evicted.
    /// </summary>
    public int ResidentPagesFor(Workload workload) =>
        workload.Settings.StateHighWaterPages > 0 ? MinResidentPages : ResidentPages;

    public Workload DrawWorkload(RandomStreams streams) => Workload.Draw(Shards, streams);

    public override string ToString() =>
        $"{Nodes} nodes, {Shards} shards, {DurationMs} ms, {ResidentPages} pages in memory, limits of "
        + $"{MaxPendingRequests} requests, {MaxPendingBytes} bytes, {MaxLeaseWaiters} waiting leases, {MaxOpenReads} "
        + $"reads, {MaxQueuedBytes} bytes per connection, "
        + $"{(RepliesFromMemory ? "quorum-memory, " : "")}{(HealsMajorityFirst ? "a majority heals first, " : "")}"
        + $"{(CorruptsState ? "a bit flips in a state, " : "")}"
        + $"{(MixesReleases ? $"an upgrade from version {PreviousRelease}, " : "")}"
        + $"{NetworkConditions}, "
        + (SlowNodes.Count > 0 ? $"long timeouts on {string.Join(' ', SlowNodes)}, " : "")
        + $"skewed clocks {string.Join(' ', SkewedClocks)}, a fault every {FaultGapMs} ms from "
        + string.Join(' ', Weights.Where(pair => pair.Weight > 0).Select(pair => $"{pair.Pattern}:{pair.Weight}"));

    private static List<int> DrawSlowNodes(int nodes, SplitMix64 random) =>
        random.NextBelow(6) == 0 ? [.. Enumerable.Range(1, nodes).Where(_ => random.NextBelow(2) == 0)] : [];

    private static List<int> GenerateSkewedClocks(int nodes, SplitMix64 random)
    {
        int first = 1 + (int)random.NextBelow(nodes);
        return nodes < 5 || random.NextBelow(2) == 0
            ? [first]
            : [first, 1 + ((first + (int)random.NextBelow(nodes - 1)) % nodes)];
    }

    /// <summary>
    /// Picks the average time between faults in milliseconds, so that runs range from one or two faults to several per second.
    /// </summary>
    private static long DrawGap(SplitMix64 random) =>
        random.NextBelow(8) switch
        {
            0 => 60 + random.NextBelow(300),
            1 => 5_000 + random.NextBelow(30_000),
            _ => 300 + random.NextBelow(4_000),
        };

    /// <summary>
    /// Picks the bandwidth of checkpoint transfers in bytes per millisecond, or 0 for unlimited. In one run of four it is so low
    /// that the sender writes newer checkpoints during a transfer.
    /// </summary>
    private static long DrawTransferSpeed(SplitMix64 random) => random.NextBelow(4) == 0 ? 300 + random.NextBelow(3_000) : 0;

    private static NetworkConditions DrawNetworkConditions(SplitMix64 random)
    {
        int Sometimes(int max) => random.NextBelow(2) == 0 ? 0 : 1 + (int)random.NextBelow(max);
        return new NetworkConditions
        {
            LossPercent = Sometimes(random.NextBelow(4) == 0 ? 30 : 10),
            ReplayPercent = Sometimes(random.NextBelow(4) == 0 ? 50 : 10),
            OvertakenPercent = Sometimes(random.NextBelow(4) == 0 ? 50 : 10),
            LatePerMille = Sometimes(30),
            LateMs = 20 + (int)random.NextBelow(600),
            SplitPercent = Sometimes(30),
            BytesPerMs = random.NextBelow(3) == 0 ? 0 : 2_000 + random.NextBelow(200_000),
        };
    }

    /// <summary>
    /// Picks the relative frequency of a fault pattern in this run. About half of the patterns get 0 and never occur.
    /// </summary>
    private static int Weight(FaultPattern pattern, RandomStreams streams)
    {
        SplitMix64 random = streams.Open("weight", (long)pattern);
        int weight = random.NextBelow(2) == 0 ? 0 : 1 + (int)random.NextBelow(12);
        return pattern switch
        {
            FaultPattern.PowerRound or FaultPattern.RollingRestart => weight / 2,
            FaultPattern.AllCrash => weight / 3,
            _ => weight,
        };
    }
}
