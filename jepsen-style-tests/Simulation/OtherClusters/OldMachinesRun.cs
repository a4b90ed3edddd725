using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks P24: machines of another cluster with the same name neither stop a healthy node nor make it stray, and a node that
/// really is stray confirms no job.
/// </summary>
internal sealed class OldMachinesRun(ulong seed, OldMachinesCase kind) : IDisposable
{
    private const long TickMs = 100;

    /// <summary>The real network dials a peer that has rejected it every two seconds.</summary>
    private const int TicksPerDial = 20;

    private readonly SplitMix64 _random = new RandomStreams(seed).Open("old machines");
    private readonly int _shards = 1 + (int)new RandomStreams(seed).Open("shards").NextBelow(2);
    private readonly List<SimulatedCluster> _clusters = [];
    private SimulatedNode[] _healthy = [];

    /// <summary>The network in which all addresses resolve.</summary>
    private SimulatedCluster Current => _clusters[^1];

    /// <summary>Returns null, or the report of a failure.</summary>
    public static string? FindFailure(ulong seed)
    {
        OldMachinesCase[] kinds = Enum.GetValues<OldMachinesCase>();
        OldMachinesCase kind = kinds[new RandomStreams(seed).Open("case").NextBelow(kinds.Length)];
        return Check(seed, kind) is { Failed: true } verdict
            ? $"FAILED  old machines {seed} ({kind}): {verdict.Headline}\n"
                + $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --old-machines 1 --replay {seed}\n"
                + verdict.Describe()
            : null;
    }

    public static RunVerdict Check(ulong seed, OldMachinesCase kind)
    {
        using var run = new OldMachinesRun(seed, kind);
        var findings = new Findings(_ => run.Current.History);
        findings.Try(run.Execute);
        return new RunVerdict(findings.All, findings.Report);
    }

    public void Dispose() => _clusters.ForEach(static cluster => cluster.Dispose());

    private void Execute()
    {
        if (kind == OldMachinesCase.Restore)
            Restore();
        else if (kind == OldMachinesCase.WipedMember)
            WipeMember();
        else
            Move();
    }

    private void Restore()
    {
        int nodes = _random.NextBelow(2) == 0 ? 3 : 5;
        SimulatedCluster old = NewCluster(nodes);
        old.StartAll();
        AwaitFounding(old.Nodes);
        byte[] backup = BackUp(old[1]);
        old.Nodes.ForEach(node => old.Crash(node, CrashMode.ProcessDeath));

        SimulatedCluster restored = NewCluster(nodes);
        restored.Nodes.ForEach(node => restored.Restore(node, backup));
        restored.StartAll();
        AwaitFounding(restored.Nodes);
        // One node may be down, so that an old machine is the only node with its id.
        if (_random.NextBelow(2) == 0)
            restored.Crash(restored[1 + (int)_random.NextBelow(nodes)], CrashMode.ProcessDeath);
        _healthy = [.. restored.Nodes.Where(static node => node.IsRunning)];

        // The old machines do not reach each other, because their addresses lead to the new ones.
        old.StartAll();
        old.Nodes.ForEach(node => old.Network.Isolate(node.Id));
        Run(15_000);
        RequireWarnings();
        foreach (SimulatedNode node in old.Nodes)
        {
            // An old machine does not dial its own id, and needs a majority of witnesses to know that it is stray.
            if (2 * _healthy.Count(witness => witness.Id != node.Id) > nodes)
                RequireNoConfirmation(old, node);
            else
                Require.That(old.Enqueue(node, "mail", "2").Kind == OutcomeKind.NotApplied, $"P24: node {node.Id} accepts a job");
        }

        old.Nodes.ForEach(node => old.Crash(node, CrashMode.ProcessDeath));
        Run(_random.NextBelow(5_000));
        RequireService();
    }

    private void Move()
    {
        // A new node lists the five founders and itself, and its settings are never updated.
        SimulatedCluster cluster = NewCluster(8, static options =>
            options with
            {
                Members = [.. options.Members.Where(member => member.Id.Value <= 5 || member.Id == options.NodeId)],
                Join = options.NodeId.Value > 5,
            }
        );
        (List<SimulatedNode> old, List<SimulatedNode> added) = (cluster.Nodes[..5], cluster.Nodes[5..]);
        old.ForEach(cluster.Start);
        AwaitFounding(old);
        foreach (SimulatedNode node in added)
        {
            cluster.Start(node);
            Change(
                old[0],
                new(ClusterChangeKind.Add, node.Id) { Peer = $"node{node.Id}:9090", Http = $"http://node{node.Id}:8080" }
            );
        }

        AwaitFounding(added);
        _healthy = [.. added];
        foreach (SimulatedNode node in old)
        {
            Change(added[0], new(ClusterChangeKind.Remove, node.Id));
            cluster.RunUntil(() => node.Node!.Removed.IsCompleted, $"node {node.Id} learns of its removal");
            cluster.Crash(node, CrashMode.ProcessDeath);
            cluster.Wipe(node);
        }

        byte[]? backup = kind == OldMachinesCase.MoveAndCopy ? BackUp(added[0]) : null;
        foreach (SimulatedNode node in old)
        {
            if (backup is not null)
                cluster.Restore(node, backup);
            cluster.Start(node);
            Run(_random.NextBelow(1_500));
        }

        Run(15_000);
        RequireWarnings();
        RequireService();
        Require.That(
            old.TrueForAll(static node => !node.Node!.Removed.IsCompleted),
            "P24: an old machine stopped at the removal notice of another cluster"
        );
    }

    private void WipeMember()
    {
        NodeId alone = NodeId.None;
        SimulatedCluster cluster = NewCluster(_random.NextBelow(2) == 0 ? 3 : 5, options =>
            options.NodeId == alone ? options with { Members = [options.Members[alone.Value - 1]] } : options
        );
        cluster.StartAll();
        AwaitFounding(cluster.Nodes);
        SimulatedNode stray = cluster[1 + (int)_random.NextBelow(cluster.Nodes.Count)];
        _healthy = [.. cluster.Nodes.Where(node => node != stray)];
        cluster.Crash(stray, CrashMode.ProcessDeath);
        cluster.Wipe(stray);
        // It is started with only itself in Members, and then with the right list.
        foreach (NodeId only in new[] { stray.Id, NodeId.None })
        {
            alone = only;
            cluster.Start(stray);
            Run(10_000);
            RequireNoConfirmation(cluster, stray);
            RequireWarnings();
            RequireService();
            cluster.Crash(stray, CrashMode.ProcessDeath);
        }

        // It stays stray while the real cluster is down.
        cluster.Start(stray);
        Run(5_000);
        Array.ForEach(_healthy, node => cluster.Crash(node, CrashMode.ProcessDeath));
        cluster.RunFor(40_000);
        RequireNoConfirmation(cluster, stray);
    }

    private SimulatedCluster NewCluster(int nodes, Func<NodeOptions, NodeOptions>? configure = null)
    {
        _clusters.Add(new SimulatedCluster(nodes, _shards, _random.NextUInt64(), configure) { OmitsTimelineFromErrors = true });
        Current.Network.HasOtherClusters = true;
        return Current;
    }

    private void AwaitFounding(List<SimulatedNode> nodes)
    {
        Current.RunUntil(
            () => nodes.TrueForAll(static node => node.Node is { IsReady: true, Parts.Replica.Identity.FoundingId: not 0 }),
            "the nodes know their cluster"
        );
        Current.RunFor(1_000); // until the id is on disk
    }

    private byte[] BackUp(SimulatedNode node)
    {
        using var backup = new MemoryStream();
        Current.RunUntil(() => node.Node!.IsReady, "the node is ready for a backup");
        NotAppliedReason reason = Current.Await(
            new ValueTask<NotAppliedReason>(node.Node!.WriteBackupAsync(backup, null, default)),
            "a backup"
        );
        Require.That(reason == NotAppliedReason.None, $"P11: a backup fails with {reason}");
        return backup.ToArray();
    }

    /// <summary>Repeats a change until it is done. A removal is rejected while new members are still catching up.</summary>
    private void Change(SimulatedNode via, ClusterChange change)
    {
        foreach (ShardId shard in via.Node!.Shards)
        {
            Current.RunUntil(
                () =>
                    Current.Await(new ValueTask<ClusterChangeResult>(via.Node.ChangeAsync(shard, change)), $"{change}")
                        is ClusterChangeResult.Done
                            or ClusterChangeResult.NotAMember,
                $"{change} is done",
                everyMs: 500
            );
        }
    }

    /// <summary>Advances all machines, lets them dial each other, and checks the healthy nodes after every tick.</summary>
    private void Run(long ms)
    {
        for (long passedMs = 0; passedMs < ms; passedMs += TickMs)
        {
            foreach (SimulatedCluster cluster in _clusters)
            {
                cluster.RunFor(TickMs);
                foreach (SimulatedNode caller in cluster.Nodes)
                    Current.Nodes.ForEach(called => Dial(cluster.Network, caller.Id, called.Id));
            }

            foreach (SimulatedNode node in _healthy)
            {
                Require.That(node.Node!.Problem != NodeProblem.Stray, $"P24: the healthy node {node.Id} is stray");
                Require.That(!node.Node.Removed.IsCompleted, $"P24: the healthy node {node.Id} stops as if it were removed");
            }
        }
    }

    private void Dial(SimulatedNetwork network, NodeId from, NodeId to)
    {
        if (from == to || network.Find(from) is not { } caller)
            return;
        if (!caller.Wants(to))
            network.Disconnect(from, to); // as the real network does
        else if (!network.IsConnected(from, to) && _random.NextBelow(TicksPerDial) == 0 && Current.Network.Find(to) is { } called)
            caller.DialOtherCluster(called);
    }

    private void RequireWarnings()
    {
        Run(10_000);
        Require.That(
            Array.Exists(_healthy, static node => node.Node!.Status().OtherClusterNodes > 0),
            "P24: no healthy node reports the other cluster"
        );
    }

    private void RequireService()
    {
        foreach (SimulatedNode node in _healthy)
        {
            CommandOutcome outcome = Current.Enqueue(node, "mail", "1");
            Require.That(outcome.Kind == OutcomeKind.Applied, $"P24: the healthy node {node.Id} rejects a job: {outcome.Reason}");
        }
    }

    private static void RequireNoConfirmation(SimulatedCluster cluster, SimulatedNode stray) =>
        Require.That(
            cluster.Enqueue(stray, "mail", "2") is { Kind: OutcomeKind.NotApplied, Reason: NotAppliedReason.Stray },
            $"P24: node {stray.Id} does not reject a job as a stray node"
        );
}
