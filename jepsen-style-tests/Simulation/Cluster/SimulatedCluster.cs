using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Runs complete nodes on fake disks, virtual time and a simulated network, all on the calling thread. The same seed produces the
/// same run.
/// </summary>
internal sealed class SimulatedCluster : IDisposable
{
    private readonly ulong _seed;
    private readonly int _shards;
    private readonly Func<NodeOptions, NodeOptions> _configure;
    private readonly RandomStreams _streams;
    private readonly HashSet<NodeId> _diedInSlice = [];
    private readonly LivelockGuard _guard;

    public SimulatedCluster(int nodes, int shards, ulong seed, Func<NodeOptions, NodeOptions>? configure = null)
    {
        _seed = seed;
        _shards = shards;
        _configure = configure ?? (options => options);
        Timeline = new Timeline(Clock);
        _streams = new RandomStreams(seed);
        _guard = new LivelockGuard(Clock);
        Network = new SimulatedNetwork(Clock, _streams, _guard) { PausedUntil = id => this[id.Value].PausedUntilMicroseconds };
        for (int i = 1; i <= nodes; i++)
            Nodes.Add(new SimulatedNode(new NodeId(i), new FakeDisk(_streams.SeedOf("disk", i)), Clock));
    }

    public FakeClock Clock { get; } = new();

    public SimulatedNetwork Network { get; }

    /// <summary>Tracks the nodes whose in-memory state has diverged because of an injected bit flip.</summary>
    public StateCorruptions CorruptedStates { get; } = new();

    public List<SimulatedNode> Nodes { get; } = [];

    /// <summary>The oldest release that the nodes run, to which a rollback returns.</summary>
    public byte PreviousRelease { get; set; } = Releases.Previous;

    /// <summary>Called after every step of the simulation.</summary>
    public Action? AfterStep { get; set; }

    /// <summary>Called after every slice of a node's loop. A step can contain many round trips between a node's shards.</summary>
    public Action? AfterSlice { get; set; }

    /// <summary>
    /// Called when an exception escapes a node's loop. Return true if it was expected and has been handled; otherwise it fails
    /// the test.
    /// </summary>
    public Func<SimulatedNode, Exception, bool>? NodeFailed { get; set; }

    public Timeline Timeline { get; }

    public string History => $"seed {_seed}\n{Timeline}";

    /// <summary>Whether the caller reports the timeline itself, so that failure messages can omit it.</summary>
    public bool OmitsTimelineFromErrors { get; set; }

    /// <summary>The total number of loop iterations, disk operations and network writes so far.</summary>
    public long Events => Network.Chunks + Nodes.Sum(node => node.Events);

    /// <summary>
    /// A hash of all loop iterations, disk operations and network writes so far. Equal hashes show that a run was reproduced
    /// exactly.
    /// </summary>
    public ulong Digest => Nodes.Aggregate(Network.Digest, (digest, node) => SplitMix64.Mix(digest ^ node.Digest));

    public SimulatedNode this[int id] => Nodes[id - 1];

    public void StartAll()
    {
        foreach (SimulatedNode node in Nodes)
            Start(node);
    }

    public void Start(SimulatedNode node)
    {
        int life = node.BeginLife();
        var loops = new ManualLoopHost(node.Clock, _streams.SeedOf("loops", node.Id.Value, life));
        NodeOptions options = OptionsOf(node);
        var environment = new NodeEnvironment(
            node.Disk,
            node.Clock,
            loops,
            _streams.Open("node", node.Id.Value, life),
            new NodeLog(node.Id.Value, Timeline),
            source =>
            {
                SimulatedPeer peer = Network.Join(node.Id, source);
                return new NodePeers(peer, peer);
            },
            InlineCompletions: true,
            // Nodes differ in their number of apply loops, on which their states must not depend.
            Cores: (int)node.Id.Value
        );
        node.Loops = loops;
        long syncErrors = node.Disk.SyncErrors;
        node.Node = Node.Start(options, environment);
        RequireNoSyncErrors(node, syncErrors);
        // A node detects a stuck apply loop from the time at which the loop became busy. No code runs during a simulated hang, so
        // set that time here, as a real loop would have before it hung.
        ApplyLoop[] applyLoops = node.Node.Parts.ApplyLoops;
        loops.StallChanged = (name, isStalled) =>
        {
            if (Array.Find(applyLoops, loop => loop.Name == name) is { } apply)
                apply.BusySinceMicroseconds = isStalled ? node.Clock.MonotonicMicroseconds : 0;
        };
    }

    /// <summary>Restores a backup onto the empty disk of a node that is not running. Returns the number of jobs.</summary>
    public long Restore(SimulatedNode node, byte[] backup, bool withoutTokens = false)
    {
        using var file = new BackupFile(new MemoryStream(backup), "backup", Releases.New);
        return BackupRestore
            .Run(file, OptionsOf(node), node.Disk, node.Clock, _streams.Open("restore", node.Id.Value), withoutTokens)
            .Jobs;
    }

    /// <summary>Kills the process or cuts the power. Unsynced data may survive or be lost.</summary>
    /// <param name="silently">Whether the peers' connections stay open until the node returns.</param>
    public void Crash(SimulatedNode node, CrashMode mode, SplitMix64? random = null, bool silently = false)
    {
        Timeline.Add(node.Id.Value, $"crashes ({mode})");
        if (silently)
            Network.Vanish(node.Id);
        else
            Network.Leave(node.Id);
        ReleaseProcess(node);
        node.Disk.Crash(mode, random);
    }

    /// <summary>Erases everything the node has stored.</summary>
    public void Wipe(SimulatedNode node) => node.Disk = new FakeDisk(_streams.SeedOf("new disk", node.Id.Value, node.Lives));

    /// <summary>
    /// Advances time until <paramref name="done"/> returns true. Fails the test if that takes longer than <paramref name="ms"/>.
    /// </summary>
    /// <param name="everyMs">The polling interval for an expensive condition; 0 polls after every step.</param>
    public void RunUntil(Func<bool> done, string what, long ms = 30_000, long everyMs = 0)
    {
        long end = Clock.MonotonicMicroseconds + (ms * 1000);
        long pollAt = 0;
        while (true)
        {
            if (Clock.MonotonicMicroseconds >= Math.Min(pollAt, end))
            {
                if (done())
                    return;
                pollAt = Clock.MonotonicMicroseconds + (everyMs * 1000);
            }

            Require.That(
                Clock.MonotonicMicroseconds < end,
                $"P11: not within {ms} ms of virtual time: {what}{(OmitsTimelineFromErrors ? "" : $"\n{History}")}"
            );

            // Advance virtual time no further than the next check of the awaited condition. If all nodes are down, no events are
            // scheduled, and only the condition's callback can restart the nodes.
            Step(everyMs > 0 ? Math.Min(pollAt, end) : end);
        }
    }

    public void RunFor(long ms)
    {
        long end = Clock.MonotonicMicroseconds + (ms * 1000);
        while (Clock.MonotonicMicroseconds < end)
            Step(end);
    }

    public T Await<T>(ValueTask<T> task, string what, long ms = 30_000)
    {
        Task<T> waiting = task.AsTask();
        RunUntil(() => waiting.IsCompleted, what, ms);
        return waiting.GetAwaiter().GetResult();
    }

    public SimulatedNode? Leader(int shard = 0) =>
        Nodes.Find(node =>
            node.IsRunning
            && node.Node!.Status().Shards[shard] is { Role: "leader" } status
            && status.Leader == node.Id
            && Nodes.Count(other => other.IsRunning && other.Node!.Status().Shards[shard].Leader == node.Id) > Nodes.Count / 2
        );

    public SimulatedNode AwaitLeader(int shard = 0)
    {
        RunUntil(() => Leader(shard) is not null, $"a leader of shard {shard}");
        return Leader(shard)!;
    }

    /// <summary>Waits until every running node has applied everything, and requires that their states are equal.</summary>
    public void AwaitSameState(int shard = 0)
    {
        RunUntil(
            () =>
            {
                List<ShardStatus> states =
                [
                    .. Nodes.Where(node => node.IsRunning).Select(node => node.Node!.Status().Shards[shard]),
                ];
                return states.TrueForAll(state =>
                    state.AppliedIndex == states[0].AppliedIndex
                    && state.AppliedIndex == state.LastIndex
                    && state.HashIndex == state.AppliedIndex
                );
            },
            "all nodes reach the same index"
        );
        Require.That(
            Nodes.Where(node => node.IsRunning).Select(node => node.Node!.Status().Shards[shard].StateHash).Distinct().Count()
                == 1,
            "P10: nodes at the same index have the same state hash"
        );
    }

    public CommandOutcome Enqueue(SimulatedNode at, string queue, string payload) =>
        Await(EnqueueAsync(at, queue, payload), $"enqueue through node {at.Id}");

    public ValueTask<CommandOutcome> EnqueueAsync(SimulatedNode at, string queue, string payload, long? delayMs = null)
    {
        byte[] name = System.Text.Encoding.UTF8.GetBytes(queue);
        byte[] body = TestCommands.Enqueue(name, System.Text.Encoding.UTF8.GetBytes(payload), delayMs);
        return at.Node!.SubmitAsync(QueueName.ShardOf(name, _shards), CommandType.Enqueue, body);
    }

    public ValueTask<CommandOutcome> LeaseAsync(
        SimulatedNode at,
        string queue,
        int maxJobs,
        long waitMs,
        long leaseMs = 60_000,
        long pullAheadMs = 0,
        CancellationToken gone = default
    )
    {
        byte[] name = System.Text.Encoding.UTF8.GetBytes(queue);
        byte[] body = TestCommands.Lease(name, maxJobs, leaseMs, pullAheadMs: pullAheadMs);
        return at.Node!.LeaseAsync([new LeaseSegment(QueueName.ShardOf(name, _shards), body)], waitMs, gone);
    }

    /// <summary>
    /// Runs everything that is due. If nothing is, first advances time to the next event, but not beyond <paramref name="end"/>.
    /// </summary>
    public void Step(long end)
    {
        // Continuations must run inline in the loop that completes their task, which a test's synchronization context would
        // prevent.
        SynchronizationContext.SetSynchronizationContext(null);
        if (!RunDue())
        {
            long next = Math.Min(end, Network.NextDueMicroseconds);
            foreach (SimulatedNode node in Nodes)
                next = Math.Min(next, node.NextDueMicroseconds);
            Clock.AdvanceTo(Math.Max(next, Clock.MonotonicMicroseconds + 1));
            RunDue();
        }

        AfterStep?.Invoke();
    }

    /// <summary>Releases the memory of a process that has ended.</summary>
    public void ReleaseProcess(SimulatedNode node)
    {
        Node? gone = node.Node;
        node.Node = null;
        node.Loops = null;
        // A process that died in the middle of a loop iteration may still have pages pinned, so its memory is left to the
        // finalizer.
        if (gone is null || _diedInSlice.Remove(node.Id))
            return;
        foreach (ShardApply shard in gone.Parts.Applies)
            shard.State.Pages.Dispose();
    }

    public void AddToTimeline(string line) => Timeline.Add(0, line);

    public void Dispose()
    {
        foreach (SimulatedNode node in Nodes)
        {
            ReleaseProcess(node);
            node.Disk.Release();
        }
    }

    private NodeOptions OptionsOf(SimulatedNode node) =>
        _configure(
            new NodeOptions
            {
                ClusterId = "test",
                NodeId = node.Id,
                MaxClusterVersion = node.InstalledRelease,
                DataDirectory = "/data",
                PeerListen = "127.0.0.1:1",
                HttpAdvertised = $"http://node{node.Id}:8080",
                Members =
                [
                    .. Nodes.Select(each => new MemberOptions(each.Id, $"node{each.Id}:9090", $"http://node{each.Id}:8080")),
                ],
                Shards = _shards,
                WalSegmentBytes = 1024 * 1024,
                ResidentPagesPerShard = 24,
            }
        );

    private bool RunDue()
    {
        bool worked = false;
        foreach (SimulatedNode node in Nodes)
        {
            if (!node.IsPaused)
                worked |= RunDue(node);
        }

        return Network.RunDue() | worked;
    }

    /// <summary>
    /// Checks that the node did not keep running after a failed sync (property P10). After such a failure it is unknown what is
    /// durable, and a second sync cannot establish that ("fsyncgate").
    /// </summary>
    private static void RequireNoSyncErrors(SimulatedNode node, long before) =>
        Require.That(node.Disk.SyncErrors == before, $"P10: node {node.Id} kept running after a failed sync");

    private bool RunDue(SimulatedNode node)
    {
        bool worked = false;
        try
        {
            FakeDisk disk = node.Disk;
            long syncErrors = disk.SyncErrors;
            while (node.Loops?.RunSlice() == true)
            {
                worked = true;
                if (node.Disk == disk)
                    RequireNoSyncErrors(node, syncErrors);
                _guard.RecordEvent(node.LastLoop);
                AfterSlice?.Invoke();
            }
        }
        catch (Exception exception) when (NodeFailed is not null)
        {
            worked = true;
            _diedInSlice.Add(node.Id);
            if (!NodeFailed(node, exception))
                throw;
        }

        return worked;
    }
}
