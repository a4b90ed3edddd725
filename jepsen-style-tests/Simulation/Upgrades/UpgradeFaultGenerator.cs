using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Generates a careless rolling upgrade: nodes get the new release one after the other, some are rolled back before, during or
/// after the upgrade, and the upgrade is requested at any time. It has its own random stream, so the other faults do not change.
/// </summary>
internal sealed class UpgradeFaultGenerator(SeedPlan plan, RandomStreams streams)
{
    private readonly SplitMix64 _random = streams.Open("upgrade faults");
    private readonly List<FaultEvent> _events = [];

    /// <summary>Returns the schedule with the rolling upgrade added, or unchanged if the run does not mix releases.</summary>
    public FaultSchedule AddTo(FaultSchedule others)
    {
        if (!plan.MixesReleases)
            return others;
        long rolledOutMs = RollOut();
        for (long i = Below(4); i > 0; i--)
            RollBack(AnyNode(), Below(plan.DurationMs));

        // The first request that can succeed often races with a rollback.
        long firstMs = rolledOutMs + Below(3_000);
        Request(firstMs);
        if (OneIn(2))
            RollBack(AnyNode(), firstMs - 200 + Below(400));
        for (long i = Below(6); i > 0; i--)
            Request(Below(plan.DurationMs));
        for (long i = others.Events.Count == 0 ? 0 : Below(8); i > 0; i--)
            Request(others.Events[(int)Below(others.Events.Count)].AtMs - 150 + Below(300));
        return new FaultSchedule([
            .. others.Events.Concat(_events.Where(fault => fault.AtMs < plan.DurationMs)).OrderBy(fault => fault.AtMs),
        ]);
    }

    /// <summary>Restarts every node with the new release, sometimes during the bootstrap. Returns when that ends.</summary>
    private long RollOut()
    {
        bool isEarly = OneIn(8);
        long atMs = isEarly ? 0 : Below(plan.DurationMs / 3);
        long first = Below(plan.Nodes);
        for (int i = 0; i < plan.Nodes; i++)
        {
            atMs += Below(isEarly ? 200 : 1 + (plan.DurationMs / 4 / plan.Nodes));
            RollForward(FaultTarget.Node(1 + (int)((first + i) % plan.Nodes)), atMs);
        }

        return atMs;
    }

    private void RollForward(FaultTarget node, long atMs)
    {
        Add(atMs, FaultKind.InstallNewRelease, node);
        long upMs = Restart(node, atMs);
        // This request reaches the leader at about the same time as the node's new connection.
        if (OneIn(2))
            Request(upMs - 150 + Below(200));
    }

    /// <summary>Brings a node back with the previous release, and later with the new one again.</summary>
    private void RollBack(FaultTarget node, long atMs)
    {
        Add(atMs, FaultKind.InstallPreviousRelease, node);
        long upMs = Below(6) switch
        {
            0 => Wipe(node, atMs),
            1 => RemoveAndAdd(node, atMs),
            2 => RestartUnnoticed(node, atMs),
            _ => Restart(node, atMs),
        };
        if (OneIn(2))
            Request(upMs + Below(300));
        RollForward(node, upMs + 300 + Below(5_000));
    }

    /// <summary>Restarts a node. Returns approximately when it runs again.</summary>
    private long Restart(FaultTarget node, long atMs)
    {
        long downMs = 1 + Below(800);
        Add(atMs, OneIn(2) ? FaultKind.Stop : FaultKind.Die, node, downMs, amount: Below(500));
        return atMs + downMs;
    }

    /// <summary>Restarts a node behind a partition, so that its peers keep the connections to its former process.</summary>
    private long RestartUnnoticed(FaultTarget node, long atMs)
    {
        long downMs = 1 + Below(500);
        _events.Add(new FaultEvent(Math.Max(0, atMs), FaultKind.Isolate, node, DurationMs: downMs + Below(2_000), Salt: 2));
        Add(atMs, FaultKind.LosePower, node, downMs, amount: 1);
        return atMs + downMs;
    }

    private long Wipe(FaultTarget node, long atMs)
    {
        long downMs = 1 + Below(800);
        // The simulator skips a wipe while too few other nodes have all committed entries, so schedule several attempts.
        for (int attempt = 0; attempt < 3; attempt++)
            Add(atMs + (attempt * 40), FaultKind.Wipe, node, downMs);
        return atMs + downMs;
    }

    /// <summary>Removes a node from every shard, restarts it and adds it back.</summary>
    private long RemoveAndAdd(FaultTarget node, long atMs)
    {
        long addMs = Restart(node, atMs + 300) + Below(1_500);
        for (int shard = 0; shard < plan.Shards; shard++)
        {
            Add(atMs, FaultKind.RemoveMember, FaultTarget.LeaderOf(shard), amount: 2 * shard, other: node);
            for (int attempt = 0; attempt < 2; attempt++)
                Add(addMs + (attempt * 300), FaultKind.AddLearner, FaultTarget.LeaderOf(shard), 0, (2 * shard) + 1, node);
        }

        return addMs;
    }

    /// <summary>Requests the upgrade. Sometimes the request is interrupted, so that the shards must complete it alone.</summary>
    private void Request(long atMs)
    {
        FaultTarget node = OneIn(4) ? FaultTarget.LeaderOf(0) : AnyNode();
        Add(atMs, FaultKind.RequestUpgrade, node);
        if (!OneIn(4))
            return;
        FaultKind[] kinds = [FaultKind.Die, FaultKind.Isolate, FaultKind.Deafen, FaultKind.Pause];
        Add(atMs + Below(40), kinds[Below(kinds.Length)], OneIn(2) ? node : FaultTarget.LeaderOf(0), 100 + Below(4_000));
    }

    private void Add(
        long atMs,
        FaultKind kind,
        FaultTarget node,
        long durationMs = 0,
        long amount = 0,
        FaultTarget other = default
    ) => _events.Add(new FaultEvent(Math.Max(0, atMs), kind, node, other, durationMs, amount, _random.NextUInt64()));

    private FaultTarget AnyNode() => FaultTarget.Node(1 + (int)Below(plan.Nodes));

    private long Below(long bound) => _random.NextBelow(bound);

    private bool OneIn(int many) => Below(many) == 0;
}
