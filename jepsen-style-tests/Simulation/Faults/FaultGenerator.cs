using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Consensus;

namespace RaftQueue.Simulation;

/// <summary>
/// FsCheck generators for faults. Each kind has its own targets, durations and amounts, and appears alone or in a meaningful
/// sequence.
/// </summary>
/// <remarks>
/// The faults stay within the same fault model as seeded runs: only the clocks that the run's <c>SeedPlan</c> names are wrong,
/// and no clock drifts more than the guarantees allow.
/// </remarks>
internal static class FaultGenerator
{
    private const int HourMs = 3_600_000;

    private static readonly FaultKind[] Kinds =
    [
        .. Enum.GetValues<FaultKind>().Except([FaultKind.CorruptState, .. Releases.FaultKinds]),
    ];

    /// <summary>
    /// Generates fault schedules. Each consists of short fault sequences that start at random times in the run; FsCheck's size
    /// parameter limits their number.
    /// </summary>
    public static Gen<FaultSchedule> Schedules(SeedPlan plan) =>
        from sequences in Gen.ListOf(
            from atMs in Gen.Choose(0, (int)plan.DurationMs - 1)
            from sequence in Sequence(plan)
            select sequence.Select(fault => fault with { AtMs = fault.AtMs + atMs })
        )
        select new FaultSchedule([.. sequences.SelectMany(sequence => sequence).OrderBy(fault => fault.AtMs)]);

    /// <summary>Generates one fault of any kind, at time 0.</summary>
    public static Gen<FaultEvent> Fault(SeedPlan plan) => Gen.Elements(Kinds).SelectMany(kind => Of(kind, plan));

    private static Gen<FaultEvent[]> Sequence(SeedPlan plan) =>
        Gen.Frequency(
            (12, Fault(plan).Select(fault => (FaultEvent[])[fault])),
            (1, OnEveryNode(plan, FaultKind.Stop)),
            (1, OnEveryNode(plan, FaultKind.LosePower)),
            (1, OnEveryNode(plan, FaultKind.Die)),
            (1, OnEveryNode(plan, FaultKind.Sleep)),
            (1, DiesThenLosesPower(plan)),
            (2, Corruption(plan)),
            (1, Tries(plan, FaultKind.Wipe, 120)),
            (1, FailsDuringStartup(plan)),
            (1, Strobe(plan)),
            (2, Membership(plan))
        );

    private static Gen<FaultEvent> Of(FaultKind kind, SeedPlan plan) =>
        kind switch
        {
            FaultKind.JumpWall => JumpWall(plan),
            FaultKind.HandOver or FaultKind.RemoveMember or FaultKind.AddLearner or FaultKind.PromoteLearner => LeaderFault(
                kind,
                plan
            ),
            _ => from node in Targets(plan)
            from other in NodeOtherThan(plan, node)
            from durationMs in DurationMs(kind)
            from amount in Amount(kind, plan)
            from salt in Salts()
            select new FaultEvent(0, kind, node, HasOther(kind) ? other : default, durationMs, amount, salt),
        };

    private static bool HasOther(FaultKind kind) =>
        kind is FaultKind.CutPair or FaultKind.CutOneWay or FaultKind.Disconnect or FaultKind.Clog;

    private static Gen<FaultTarget> Targets(SeedPlan plan) =>
        Gen.Frequency(
            (2, Gen.Choose(1, plan.Nodes).Select(FaultTarget.Node)),
            (1, Gen.Choose(0, plan.Shards - 1).Select(FaultTarget.LeaderOf))
        );

    private static Gen<FaultTarget> NodeOtherThan(SeedPlan plan, FaultTarget one) =>
        Gen.Elements(Enumerable.Range(1, plan.Nodes).Where(number => one.IsLeader || number != one.Number))
            .Select(FaultTarget.Node);

    private static Gen<ulong> Salts() => Gen.Choose(1, int.MaxValue).Select(salt => (ulong)salt);

    private static Gen<long> DurationMs(FaultKind kind) =>
        kind switch
        {
            FaultKind.Disconnect or FaultKind.DriftClock => Gen.Constant(0L),
            <= FaultKind.CorruptTransfers or FaultKind.CutClients => MostlyUpTo(50, 2_500, 12_000),
            FaultKind.Wipe => Between(1, 3_000),
            FaultKind.Pause or FaultKind.Sleep => MostlyUpTo(20, 1_500, 10_000),
            FaultKind.Stop => Between(1, 2_000),
            FaultKind.HangLog => Between(20, 3_000),
            FaultKind.HangCheckpoint => Between(100, 8_000),
            FaultKind.HangApply => MostlyUpTo(20, 2_000, 10_000),
            FaultKind.SlowDisk or FaultKind.SlowApply or FaultKind.BreakDisk or FaultKind.FullDisk => Between(500, 9_000),
            _ => MostlyUpTo(1, 1_000, 8_000),
        };

    private static Gen<long> Amount(FaultKind kind, SeedPlan plan) =>
        kind switch
        {
            FaultKind.Partition => CutLinks(plan),
            FaultKind.LoseMessages => Gen.Elements(Enum.GetValues<MessageKind>()).Select(message => (long)message),
            FaultKind.LosePower or FaultKind.BreakDisk => Between(0, 1),
            FaultKind.CrashInDisk => MostlyUpTo(1, 20, 200),
            FaultKind.Stop => Between(0, 4_000),
            FaultKind.DriftClock => Gen.OneOf(
                Between(-1_000, 1_000),
                Between((int)-SeedPlan.MaxDriftPpm, (int)SeedPlan.MaxDriftPpm)
            ),
            FaultKind.SlowDisk => MostlyUpTo(200, 10_000, 100_000),
            FaultKind.SlowApply => MostlyUpTo(500, 20_000, 400_000),
            FaultKind.FailSync or FaultKind.FailWrite => Between(1, 60),
            FaultKind.FailRead or FaultKind.FailAllocate => Between(1, 6),
            >= FaultKind.FailCreate and <= FaultKind.FailSyncDirectory => Between(1, 3),
            FaultKind.FullDisk => Between(0, 2).Select(steps => steps * 512 * 1024),
            FaultKind.CorruptCheckpoint or FaultKind.CorruptState => Between(0, plan.Shards - 1),
            _ => Gen.Constant(0L),
        };

    /// <summary>
    /// Generates the bit mask of cut links for a <see cref="FaultKind.Partition"/>: either arbitrary links, or two sides that are
    /// separated, possibly in one direction only and possibly with a bridge node that reaches both.
    /// </summary>
    private static Gen<long> CutLinks(SeedPlan plan) =>
        Gen.Frequency(
            (
                1,
                Gen.ArrayOf(Gen.Elements(false, true), plan.Nodes * plan.Nodes)
                    .Select(cut => CutLinks(plan, (from, to) => cut[(from * plan.Nodes) + to]))
            ),
            (
                3,
                from side in Gen.Choose(1, (1 << plan.Nodes) - 2)
                from oneWay in Gen.Elements(false, false, true)
                from bridge in Gen.Choose(-plan.Nodes, plan.Nodes - 1)
                select CutLinks(plan, side, oneWay, bridge)
            )
        );

    /// <summary>
    /// Returns the bit mask of cut links for a partition between the nodes in the bit set <c>side</c> and all others. If
    /// <paramref name="oneWay"/> is set, only links from <c>side</c> are cut. The node <c>bridge</c>, if not negative, keeps all
    /// its links.
    /// </summary>
    private static long CutLinks(SeedPlan plan, int side, bool oneWay, int bridge)
    {
        bool IsIn(int node) => (side >> node & 1) == 1;
        return CutLinks(plan, (from, to) => IsIn(from) != IsIn(to) && from != bridge && to != bridge && (!oneWay || IsIn(from)));
    }

    private static long CutLinks(SeedPlan plan, Func<int, int, bool> isCut)
    {
        long links = 0;
        for (int from = 0; from < plan.Nodes; from++)
        {
            for (int to = 0; to < plan.Nodes; to++)
            {
                if (from != to && isCut(from, to))
                    links |= 1L << ((from * NetworkFaults.Width) + to);
            }
        }

        return links;
    }

    /// <summary>
    /// Generates a wall clock jump on one of the nodes listed in <c>plan.SkewedClocks</c>. Only the first listed node may jump
    /// ahead. While other nodes are unreachable, two fast clocks could advance the median of the clocks, and with it the cluster
    /// time.
    /// </summary>
    private static Gen<FaultEvent> JumpWall(SeedPlan plan) =>
        from node in Gen.Elements<int>(plan.SkewedClocks)
        from byMs in Gen.Frequency((1, Gen.Constant(0L)), (1, Between(-2_000, 2_000)), (1, Between(-HourMs, HourMs)))
        from salt in Salts()
        select new FaultEvent(
            0,
            FaultKind.JumpWall,
            FaultTarget.Node(node),
            Amount: node == plan.SkewedClocks[0] ? byMs : -Math.Abs(byMs),
            Salt: salt
        );

    private static Gen<FaultEvent> LeaderFault(FaultKind kind, SeedPlan plan) =>
        from shard in Gen.Choose(0, plan.Shards - 1)
        from other in Gen.Choose(1, plan.Nodes)
        from more in kind == FaultKind.AddLearner ? Gen.Choose(0, 1) : Gen.Constant(0)
        from salt in Salts()
        select new FaultEvent(
            0,
            kind,
            FaultTarget.LeaderOf(shard),
            FaultTarget.Node(other),
            Amount: kind == FaultKind.HandOver ? shard : (2 * shard) + more,
            Salt: salt
        );

    /// <summary>Generates the same kind of fault on every node, either simultaneously or staggered.</summary>
    private static Gen<FaultEvent[]> OnEveryNode(SeedPlan plan, FaultKind kind) =>
        from gapMs in Gen.Frequency((1, Gen.Constant(0)), (1, Gen.Choose(1, 400)), (1, Gen.Choose(200, 3_000)))
        from faults in Gen.CollectToArray(Enumerable.Range(1, plan.Nodes), number =>
            Of(kind, plan).Select(fault => fault with { AtMs = (number - 1) * gapMs, Node = FaultTarget.Node(number) })
        )
        select faults;

    /// <summary>Generates a crash followed by a power loss while the node is down or shortly after it restarts.</summary>
    private static Gen<FaultEvent[]> DiesThenLosesPower(SeedPlan plan) =>
        from number in Gen.Choose(1, plan.Nodes)
        from dies in Of(FaultKind.Die, plan)
        from power in Of(FaultKind.LosePower, plan)
        from afterMs in Gen.Choose(0, (int)dies.DurationMs + 300)
        select (FaultEvent[])
            [dies with { Node = FaultTarget.Node(number) }, power with { Node = FaultTarget.Node(number), AtMs = afterMs }];

    /// <summary>
    /// Generates several corruption attempts, because they are rejected while the other nodes lack committed entries. A crash
    /// usually follows, so that the restart reads the corrupt data.
    /// </summary>
    private static Gen<FaultEvent[]> Corruption(SeedPlan plan) =>
        from kind in Gen.Elements(
            FaultKind.CorruptLog,
            FaultKind.CorruptLog,
            FaultKind.CorruptCheckpoint,
            FaultKind.CorruptHardState,
            FaultKind.CorruptIdentity
        )
        from tries in Tries(plan, kind, 37)
        from crash in Gen.Elements(FaultKind.Die, FaultKind.LosePower).SelectMany(crash => Of(crash, plan))
        from afterMs in Gen.Choose(150, 550)
        from crashes in Gen.Elements(true, true, true, false)
        select crashes ? (FaultEvent[])[.. tries, crash with { Node = tries[0].Node, AtMs = afterMs }] : tries;

    private static Gen<FaultEvent[]> Tries(SeedPlan plan, FaultKind kind, int gapMs) =>
        from number in Gen.Choose(1, plan.Nodes)
        from fault in Of(kind, plan)
        select Enumerable
            .Range(0, 4)
            .Select(attempt => fault with { Node = FaultTarget.Node(number), AtMs = attempt * gapMs })
            .ToArray();

    /// <summary>Generates a disk error during startup, because some operations occur only then.</summary>
    private static Gen<FaultEvent[]> FailsDuringStartup(SeedPlan plan) =>
        from number in Gen.Choose(1, plan.Nodes)
        from down in Gen.Elements(FaultKind.Die, FaultKind.Die, FaultKind.Wipe).SelectMany(kind => Of(kind, plan))
        from error in Gen.Elements(Kinds.Where(kind => kind is >= FaultKind.FailSync and <= FaultKind.FailSyncDirectory))
            .SelectMany(kind => Of(kind, plan))
        select (FaultEvent[])
            [
                down with
                {
                    Node = FaultTarget.Node(number),
                },
                error with
                {
                    Node = FaultTarget.Node(number),
                    AtMs = down.DurationMs / 2,
                },
            ];

    /// <summary>Generates a wall clock that jumps back and forth.</summary>
    private static Gen<FaultEvent[]> Strobe(SeedPlan plan) =>
        from jump in JumpWall(plan)
        from beatMs in Gen.Choose(5, 400)
        from beats in Gen.Choose(3, 20)
        select Enumerable
            .Range(0, beats)
            .Select(beat => jump with { AtMs = (long)beat * beatMs, Amount = beat % 2 == 0 ? jump.Amount : 0 })
            .ToArray();

    /// <summary>
    /// Removes a member and adds it back, as an operator would. Each step is requested several times because there may be no
    /// leader.
    /// </summary>
    private static Gen<FaultEvent[]> Membership(SeedPlan plan) =>
        from removal in LeaderFault(FaultKind.RemoveMember, plan)
        from backMs in Gen.Choose(200, 6_000)
        from autoPromote in Gen.Choose(0, 1)
        select Enumerable
            .Range(0, 4)
            .SelectMany(attempt =>
                (FaultEvent[])
                    [
                        removal with
                        {
                            AtMs = attempt * 50,
                        },
                        removal with
                        {
                            Kind = FaultKind.AddLearner,
                            Amount = removal.Amount + autoPromote,
                            AtMs = backMs + (attempt * 300),
                        },
                        removal with
                        {
                            Kind = FaultKind.PromoteLearner,
                            AtMs = backMs + 200 + (attempt * 300),
                        },
                    ]
            )
            .OrderBy(fault => fault.AtMs)
            .ToArray();

    private static Gen<long> Between(int min, int max) => Gen.Choose(min, max).Select(value => (long)value);

    private static Gen<long> MostlyUpTo(int min, int mostly, int max) =>
        Gen.Frequency((3, Between(min, mostly)), (1, Between(min, max)));
}
