using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Generates the faults of a run from the weights in its plan.</summary>
internal sealed class SeededFaultGenerator(SeedPlan plan, RandomStreams streams)
{
    private const long HourMs = 3_600_000;

    private readonly List<FaultEvent> _events = [];
    private SplitMix64 _random = new(0);
    private long _atMs;

    public FaultSchedule All()
    {
        SplitMix64 times = streams.Open("fault times");
        int weights = plan.Weights.Sum(pair => pair.Weight);
        for (int number = 0; weights > 0; number++)
        {
            _atMs += 1 + times.NextBelow(2 * plan.FaultGapMs);
            if (_atMs >= plan.DurationMs)
                break;
            _random = streams.Open("fault", number);
            Add(PickPattern(weights));
        }

        if (plan.CorruptsState)
            AddStateCorruption();

        // Sequences of events overlap, so sort by time. Events with equal times stay in generation order.
        return new FaultSchedule([.. _events.OrderBy(fault => fault.AtMs)]);
    }

    private void Add(FaultPattern pattern)
    {
        switch (pattern)
        {
            case FaultPattern.Isolate:
                Add(FaultKind.Isolate, Pick(), CutMs());
                break;
            case FaultPattern.OneWay:
                Add(OneIn(2) ? FaultKind.Deafen : FaultKind.Mute, Pick(), CutMs());
                break;
            case FaultPattern.CutPair:
                AddPair(OneIn(2) ? FaultKind.CutPair : FaultKind.CutOneWay, CutMs());
                break;
            case FaultPattern.Disconnect:
                AddPair(FaultKind.Disconnect, 0);
                break;
            case FaultPattern.Die:
                Add(FaultKind.Die, Pick(), DownMs());
                break;
            case FaultPattern.LosePower:
                AddPowerLoss(Pick());
                break;
            case FaultPattern.CrashInDisk:
                Add(FaultKind.CrashInDisk, Pick(), DownMs(), amount: 1 + Below(OneIn(2) ? 20 : 200));
                break;
            case FaultPattern.Wipe:
                FaultTarget wiped = FaultTarget.Node(1 + (int)Below(plan.Nodes));
                long emptyMs = 1 + Below(3_000);
                // The simulator skips a wipe while too few other nodes have all committed entries, so schedule several attempts.
                for (int attempt = 0; attempt < 4; attempt++)
                    Add(FaultKind.Wipe, wiped, emptyMs, afterMs: attempt * 120);
                break;
            case FaultPattern.Clog:
                AddPair(FaultKind.Clog, CutMs());
                break;
            case FaultPattern.HandOver:
                int shard = (int)Below(plan.Shards);
                _events.Add(
                    new FaultEvent(
                        _atMs,
                        FaultKind.HandOver,
                        FaultTarget.LeaderOf(shard),
                        FaultTarget.Node(1 + (int)Below(plan.Nodes)),
                        Amount: shard
                    )
                );
                break;
            default:
                AddMachineFault(pattern);
                break;
        }
    }

    private void AddMachineFault(FaultPattern pattern)
    {
        switch (pattern)
        {
            case FaultPattern.JumpWall:
                FaultTarget wrong = SkewedClock;
                Add(FaultKind.JumpWall, wrong, amount: OneIn(3) ? 0 : Allowed(wrong, Below(2 * HourMs) - HourMs));
                break;
            case FaultPattern.Pause:
                Add(FaultKind.Pause, Pick(), 20 + Below(OneIn(4) ? 10_000 : 1_500));
                break;
            case FaultPattern.HangLog:
                Add(FaultKind.HangLog, Pick(), 20 + Below(3_000));
                break;
            case FaultPattern.Stop:
                Add(FaultKind.Stop, Pick(), 1 + Below(2_000), amount: Below(4_000));
                break;
            case FaultPattern.HangCheckpoint:
                Add(FaultKind.HangCheckpoint, Pick(), 100 + Below(8_000));
                break;
            case FaultPattern.HangApply:
                Add(FaultKind.HangApply, Pick(), 20 + Below(OneIn(4) ? 10_000 : 2_000));
                break;
            case FaultPattern.SlowApply:
                Add(FaultKind.SlowApply, Pick(), 500 + Below(10_000), amount: 500 + Below(OneIn(4) ? 400_000 : 20_000));
                break;
            case FaultPattern.SlowDisk:
                Add(FaultKind.SlowDisk, Pick(), 500 + Below(10_000), amount: 200 + Below(OneIn(4) ? 100_000 : 10_000));
                break;
            case FaultPattern.DiskError:
                FaultKind error =
                    OneIn(3) ? FaultKind.FailSync
                    : OneIn(2) ? FaultKind.FailWrite
                    : FaultKind.FailRead;
                Add(error, Pick(), DownMs(), amount: 1 + Below(error == FaultKind.FailRead ? 5 : 60));
                break;
            case FaultPattern.RareDiskError:
                AddRareDiskError();
                break;
            case FaultPattern.BreakDisk:
                Add(FaultKind.BreakDisk, Pick(), 500 + Below(8_000), amount: Below(2));
                break;
            case FaultPattern.CutClients:
                Add(FaultKind.CutClients, OneIn(2) ? FaultTarget.LeaderOf((int)Below(plan.Shards)) : Pick(), CutMs());
                break;
            case FaultPattern.FullDisk:
                Add(FaultKind.FullDisk, Pick(), 500 + Below(8_000), amount: Below(3) * 512 * 1024);
                break;
            case FaultPattern.BreakTransfers:
                Add(FaultKind.BreakTransfers, Pick(), CutMs());
                break;
            case FaultPattern.CorruptTransfers:
                Add(FaultKind.CorruptTransfers, Pick(), CutMs());
                break;
            case FaultPattern.Halves or FaultPattern.Bridge or FaultPattern.Ring:
                Add(FaultKind.Partition, FaultTarget.Node(1), CutMs(), amount: CutLinks(pattern));
                break;
            default:
                AddSequence(pattern);
                break;
        }
    }

    private void AddSequence(FaultPattern pattern)
    {
        switch (pattern)
        {
            case FaultPattern.DieThenLosePower:
                FaultTarget node = FaultTarget.Node(1 + (int)Below(plan.Nodes));
                long downMs = DownMs();
                Add(FaultKind.Die, node, downMs);
                AddPowerLoss(node, afterMs: OneIn(2) ? Below(downMs) : downMs + Below(300));
                break;
            case FaultPattern.CorruptDisk:
                AddCorruption();
                break;
            case FaultPattern.PowerRound:
                long gapMs = 1 + Below(400);
                for (int i = 0; i < plan.Nodes; i++)
                    AddPowerLoss(FaultTarget.Node(i + 1), afterMs: i * gapMs);
                break;
            case FaultPattern.AllCrash:
                for (int i = 0; i < plan.Nodes; i++)
                {
                    if (OneIn(3))
                        Add(FaultKind.Die, FaultTarget.Node(i + 1), DownMs());
                    else
                        AddPowerLoss(FaultTarget.Node(i + 1));
                }

                break;
            case FaultPattern.StrobeWall:
                long beatMs = 5 + Below(400);
                long swingMs = 10 + Below(OneIn(2) ? 2_000 : HourMs);
                long beats = 3 + Below(20);
                for (long i = 0; i < beats; i++)
                {
                    FaultTarget strobed = SkewedClock;
                    Add(FaultKind.JumpWall, strobed, amount: i % 2 == 0 ? Allowed(strobed, swingMs) : 0, afterMs: i * beatMs);
                }

                break;
            case FaultPattern.SlowApplies:
                long slowMs = 500 + Below(8_000);
                long sliceUs = 1_000 + Below(OneIn(4) ? 200_000 : 20_000);
                for (int i = 0; i < plan.Nodes; i++)
                    Add(FaultKind.SlowApply, FaultTarget.Node(i + 1), slowMs, amount: sliceUs);
                break;
            case FaultPattern.DriftClock:
                bool all = OneIn(3);
                FaultTarget one = Pick();
                long maxPpm = OneIn(4) ? SeedPlan.MaxDriftPpm : 1_000;
                for (int i = 0; i < (all ? plan.Nodes : 1); i++)
                    Add(FaultKind.DriftClock, all ? FaultTarget.Node(i + 1) : one, amount: Below((2 * maxPpm) + 1) - maxPpm);
                break;
            case FaultPattern.ChangeMembers:
                AddMembershipChanges();
                break;
            case FaultPattern.RollingRestart:
                long pauseMs = 200 + Below(3_000);
                for (int i = 0; i < plan.Nodes; i++)
                    Add(FaultKind.Stop, FaultTarget.Node(i + 1), 1 + Below(500), amount: Below(2_000), afterMs: i * pauseMs);
                break;
            default:
                AddClusterClockFault(pattern);
                break;
        }
    }

    private void AddClusterClockFault(FaultPattern pattern)
    {
        switch (pattern)
        {
            case FaultPattern.Sleep:
                long asleepMs = 100 + Below(10_000);
                bool isAlone = OneIn(2);
                FaultTarget sleeper = Pick();
                for (int i = 0; i < (isAlone ? 1 : plan.Nodes); i++)
                    Add(FaultKind.Sleep, isAlone ? sleeper : FaultTarget.Node(i + 1), asleepMs + Below(200));
                break;
            case FaultPattern.SetWalls:
                long backMs = Below(HourMs);
                long wrongMs = 1_000 + Below(20_000);
                for (int i = 0; i < plan.Nodes; i++)
                {
                    Add(FaultKind.JumpWall, FaultTarget.Node(i + 1), amount: -backMs, afterMs: Below(500));
                    Add(FaultKind.JumpWall, FaultTarget.Node(i + 1), afterMs: wrongMs + Below(500));
                }

                break;
            default:
                throw new InvalidOperationException($"unsupported fault pattern {pattern}");
        }
    }

    private void AddCorruption()
    {
        FaultTarget node = FaultTarget.Node(1 + (int)Below(plan.Nodes));
        FaultKind kind = Below(12) switch
        {
            0 => FaultKind.CorruptIdentity,
            1 or 2 => FaultKind.CorruptHardState,
            3 or 4 or 5 => FaultKind.CorruptCheckpoint,
            _ => FaultKind.CorruptLog,
        };
        // The simulator corrupts a disk only if all of the node's entries are committed, which is often not the case at the first
        // attempt. Schedule several attempts.
        for (int attempt = 0; attempt < 4; attempt++)
            Add(kind, node, DownMs(), kind == FaultKind.CorruptCheckpoint ? Below(plan.Shards) : 0, afterMs: attempt * 37);
        if (!OneIn(4))
            Add(OneIn(2) ? FaultKind.Die : FaultKind.LosePower, node, DownMs(), amount: Below(2), afterMs: 150 + Below(400));
    }

    /// <summary>
    /// Schedules a bit flip in one node's state. Usually also kills the nodes whose state hashes could decide which state is
    /// correct, for longer than the 30 s that the others wait for such a decision. The flip comes early in the run to leave time
    /// for that wait.
    /// </summary>
    private void AddStateCorruption()
    {
        _random = streams.Open("spoiled state faults");
        _atMs = 2_000 + Below(plan.DurationMs / 2);
        int victim = 1 + (int)Below(plan.Nodes);
        long shard = Below(plan.Shards);
        // The simulator flips a bit in the victim's state only if enough other nodes have all committed entries, so try
        // repeatedly for this long. The checkpoint that reveals the corruption comes afterwards, while the nodes that are killed
        // below are down.
        const long TriesMs = 3_000;
        long shownMs = TriesMs + Below(2_000);
        for (long afterMs = 0; afterMs < TriesMs; afterMs += 150)
            Add(FaultKind.CorruptState, FaultTarget.Node(victim), shownMs, shard, afterMs: afterMs);
        if (OneIn(4))
            return;
        for (int i = 1; i <= plan.Nodes / 2; i++)
            Add(FaultKind.Die, FaultTarget.Node(((victim - 1 + i) % plan.Nodes) + 1), 36_000 + Below(12_000), afterMs: TriesMs);
    }

    /// <summary>
    /// Schedules an error in a rarely used disk operation. Half of the time the node is restarted so that the error hits its
    /// startup, because some of these operations occur only then.
    /// </summary>
    private void AddRareDiskError()
    {
        FaultKind[] kinds =
        [
            FaultKind.FailCreate,
            FaultKind.FailAllocate,
            FaultKind.FailSetLength,
            FaultKind.FailRename,
            FaultKind.FailDelete,
            FaultKind.FailSyncDirectory,
        ];
        FaultTarget node = FaultTarget.Node(1 + (int)Below(plan.Nodes));
        FaultKind kind = kinds[(int)Below(kinds.Length)];
        long amount = 1 + Below(kind == FaultKind.FailAllocate ? 6 : 3);
        if (OneIn(2))
        {
            Add(kind, node, amount: amount);
            return;
        }

        long downMs = 20 + Below(500);
        Add(OneIn(4) ? FaultKind.Wipe : FaultKind.Die, node, downMs);
        Add(kind, node, amount: amount, afterMs: downMs / 2);
    }

    /// <summary>
    /// Schedules the removal of a member and its later return. Each step is requested several times, because there may be no
    /// leader or another change may be in progress.
    /// </summary>
    private void AddMembershipChanges()
    {
        int shard = (int)Below(plan.Shards);
        FaultTarget node = FaultTarget.Node(1 + (int)Below(plan.Nodes));
        long backMs = 200 + Below(6_000);
        long autoPromote = Below(2);
        for (int attempt = 0; attempt < 2; attempt++)
            Change(FaultKind.RemoveMember, 0, attempt * 150);
        for (int attempt = 0; attempt < 4; attempt++)
            Change(FaultKind.AddLearner, autoPromote, backMs + (attempt * 300));
        for (int attempt = 0; autoPromote == 0 && attempt < 4; attempt++)
            Change(FaultKind.PromoteLearner, 0, backMs + 200 + (attempt * 300));

        void Change(FaultKind kind, long more, long afterMs) =>
            _events.Add(
                new FaultEvent(
                    _atMs + afterMs,
                    kind,
                    FaultTarget.LeaderOf(shard),
                    node,
                    Amount: (2 * shard) + more,
                    Salt: _random.NextUInt64()
                )
            );
    }

    /// <summary>
    /// Schedules a power loss. At random, the node's peers either see their connections close or notice nothing.
    /// </summary>
    private void AddPowerLoss(FaultTarget node, long afterMs = 0) =>
        Add(FaultKind.LosePower, node, DownMs(), amount: Below(2), afterMs: afterMs);

    /// <summary>Returns the bit mask of cut links for a <see cref="FaultKind.Partition"/>.</summary>
    private long CutLinks(FaultPattern pattern)
    {
        bool oneWay = pattern == FaultPattern.Ring && (plan.Nodes == 3 || OneIn(3));
        int n = plan.Nodes;
        long turn = Below(n);
        long links = 0;
        for (int from = 0; from < n; from++)
        {
            for (int to = 0; to < n; to++)
            {
                // Number the nodes around a ring, from a random starting point. Their positions determine which links are cut.
                int a = (int)((from + turn) % n);
                int b = (int)((to + turn) % n);
                int apart = Math.Min((a - b + n) % n, (b - a + n) % n);
                bool cut = pattern switch
                {
                    FaultPattern.Halves => a <= n / 2 != b <= n / 2,
                    FaultPattern.Bridge => a != n / 2 && b != n / 2 && a < n / 2 != b < n / 2,
                    _ when oneWay => b != (a + 1) % n,
                    _ => apart > n / 4,
                };
                if (cut && from != to)
                    links |= 1L << ((from * NetworkFaults.Width) + to);
            }
        }

        return links;
    }

    /// <summary>
    /// Returns the offset to apply to a node's wrong wall clock: <c>byMs</c> for the first node in <c>SkewedClocks</c>, and never
    /// a positive one for the others. Cluster time follows the median clock, so two fast clocks could move it ahead while other
    /// nodes are unreachable.
    /// </summary>
    private long Allowed(FaultTarget wrong, long byMs) => wrong.Number == plan.SkewedClocks[0] ? byMs : -Math.Abs(byMs);

    /// <summary>
    /// A random node among those whose wall clock may be wrong. They are a minority, because cluster time follows the median
    /// clock.
    /// </summary>
    private FaultTarget SkewedClock => FaultTarget.Node(plan.SkewedClocks[(int)Below(plan.SkewedClocks.Count)]);

    private void AddPair(FaultKind kind, long durationMs, long amount = 0)
    {
        FaultTarget one = Pick();
        FaultTarget other = FaultTarget.Node(1 + (int)Below(plan.Nodes));
        if (!one.IsLeader && one.Number == other.Number)
            other = FaultTarget.Node((one.Number % plan.Nodes) + 1);
        _events.Add(new FaultEvent(_atMs, kind, one, other, durationMs, amount, _random.NextUInt64()));
    }

    private void Add(FaultKind kind, FaultTarget node, long durationMs = 0, long amount = 0, long afterMs = 0) =>
        _events.Add(new FaultEvent(_atMs + afterMs, kind, node, default, durationMs, amount, _random.NextUInt64()));

    private FaultPattern PickPattern(int weights)
    {
        long at = Below(weights);
        foreach ((FaultPattern pattern, int weight) in plan.Weights)
        {
            if (at < weight)
                return pattern;
            at -= weight;
        }

        throw new InvalidOperationException("a value below the total weight must select a pattern");
    }

    /// <summary>Picks a random node, or sometimes deliberately a leader, because most faults matter most there.</summary>
    private FaultTarget Pick() =>
        OneIn(3) ? FaultTarget.LeaderOf((int)Below(plan.Shards)) : FaultTarget.Node(1 + (int)Below(plan.Nodes));

    private long CutMs() => 50 + Below(OneIn(4) ? 12_000 : 2_500);

    private long DownMs() => 1 + Below(OneIn(4) ? 8_000 : 1_000);

    private long Below(long bound) => _random.NextBelow(bound);

    private bool OneIn(int many) => Below(many) == 0;
}
