using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Requires progress while disks and links are slow (P11). Nothing heals: under steady load, jobs must be enqueued, leased, acked
/// and read on every shard, first with all nodes and then without the leader, and leadership must settle each time.
/// </summary>
internal sealed class SlowRun(SlowCase slow) : IDisposable
{
    private const int JobsPerPhase = 3;
    private const long LoadIntervalMs = 150;
    private const long RetryMs = 200;

    /// <summary>A call may take this many times the slowest sync plus round trip, which allows for several split votes.</summary>
    private const long RoundsPerCall = 40;

    private const long SettledMs = 20_000;

    private readonly SimulatedCluster _cluster = new(slow.SyncMs.Length, slow.Shards, slow.Seed);
    private readonly SplitMix64 _random = new(slow.Seed);
    private long _loadAtMs;

    private long NowMs => _cluster.Clock.MonotonicMicroseconds / 1000;

    private long MaxCallMs => 5_000 + (RoundsPerCall * (slow.SyncMs.Max() + (2 * slow.LinkMs.Max())));

    /// <summary>Executes the run. Throws <see cref="PropertyViolatedException"/> if the cluster stops making progress.</summary>
    public void Execute()
    {
        var findings = new Findings(_ => _cluster.History);
        var watch = new ClusterWatch(_cluster, slow.Shards, findings) { MaxMessageDelayMs = slow.LinkMs.Max() };
        _cluster.AfterStep = () =>
        {
            watch.AfterStep();
            Require.That(findings.All.Count == 0, $"{findings.All[0].Message}\n{findings.Report}");
        };
        _cluster.StartAll();
        _cluster.RunUntil(() => _cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "the cluster starts");
        SlowDown();
        _cluster.AfterStep += AddLoad;
        RequireService();
        _cluster.RunUntil(() => _cluster.Leader() is not null, "a leader", MaxCallMs, everyMs: 50);
        _cluster.Crash(_cluster.Leader()!, CrashMode.ProcessDeath, silently: slow.DiesSilently);
        RequireService();
    }

    public void Dispose() => _cluster.Dispose();

    private void SlowDown()
    {
        int link = 0;
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            int syncMs = slow.SyncMs[node.Id.Value - 1];
            if (syncMs > 0)
                node.DelaySyncs(() => syncMs - (slow.HasJitter ? _random.NextBelow((syncMs * 3 / 4) + 1) : 0));
            foreach (SimulatedNode other in _cluster.Nodes.Where(other => other.Id > node.Id))
                _cluster.Network.Path(node.Id, other.Id).DelayMs = _cluster.Network.Path(other.Id, node.Id).DelayMs = slow.LinkMs[
                    link++
                ];
        }
    }

    private void AddLoad()
    {
        if (NowMs < _loadAtMs)
            return;
        _loadAtMs = NowMs + _random.NextBelow(2 * LoadIntervalMs);
        _ = _cluster.EnqueueAsync(AnyNode(), $"load{_random.NextBelow(8)}", "0").AsTask();
    }

    private void RequireService()
    {
        for (int job = 0; job < JobsPerPhase; job++)
            FinishJob(new ShardId((ushort)(job % slow.Shards)));
        // Leadership may move once for slowness and once to the shard's preferred node, but must then stay.
        for (int attempt = 0; attempt < 3 * slow.Shards; attempt++)
        {
            long terms = SumOfTerms();
            _cluster.RunFor(SettledMs);
            if (SumOfTerms() == terms)
                return;
        }

        Require.That(false, $"P11: elections do not end\n{_cluster.History}");
    }

    private long SumOfTerms() =>
        _cluster.Nodes.Where(node => node.IsRunning).Sum(node => node.Node!.Status().Shards.Sum(shard => shard.Term.Value));

    private void FinishJob(ShardId shard)
    {
        string queue = Enumerable
            .Range(0, 100)
            .Select(number => $"q{number}")
            .First(name => QueueName.ShardOf(Utf8(name), slow.Shards) == shard);
        Call("an enqueue", node => _cluster.EnqueueAsync(node, queue, "1"), IsOk);
        byte[] lease = TestCommands.Lease(Utf8(queue), maxJobs: 1, leaseMs: 30_000, key: (byte)(1 + _random.NextBelow(255)));
        CommandOutcome granted = Call(
            "a lease",
            node => node.Node!.LeaseAsync([new LeaseSegment(shard, lease)], 20_000, default),
            IsOk
        );
        (JobId job, ulong fence, _) = TestCommands.Grants(granted)[0];
        CommandOutcome acked = Call(
            "an ack",
            node => node.Node!.SubmitAsync(shard, CommandType.Ack, TestCommands.Ack(job, fence)),
            IsOk
        );
        ReadOutcome read = Call(
            "a read",
            node => node.Node!.ReadJobAsync(job, withPayload: false, waitMs: 0, ReadConsistency.Linearizable),
            static read => read.Decided
        );
        Require.That(read.Found && read.Index >= acked.Index, "P6: a read after an ack sees the ack");
    }

    /// <summary>Repeats a call on random nodes until it succeeds, as a client does.</summary>
    private T Call<T>(string what, Func<SimulatedNode, ValueTask<T>> send, Func<T, bool> hasSucceeded)
    {
        long endMs = NowMs + MaxCallMs;
        while (true)
        {
            Require.That(NowMs < endMs, $"P11: {what} did not succeed within {MaxCallMs} ms\n{_cluster.History}");
            T outcome = _cluster.Await(send(AnyNode()), $"{what} succeeds", endMs - NowMs);
            if (hasSucceeded(outcome))
                return outcome;
            _cluster.RunFor(RetryMs);
        }
    }

    private SimulatedNode AnyNode()
    {
        List<SimulatedNode> running = _cluster.Nodes.FindAll(node => node.IsRunning);
        return running[(int)_random.NextBelow(running.Count)];
    }

    private static bool IsOk(CommandOutcome outcome) => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };

    private static byte[] Utf8(string text) => System.Text.Encoding.UTF8.GetBytes(text);
}
