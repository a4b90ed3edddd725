using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Sets and deletes small quotas through random nodes while the faults run. It informs only the first shard, like a node that
/// crashes after that step, so the leaders must pass every change on. The reference model checks the decisions.
/// </summary>
internal sealed class QuotaClient(SimulatedCluster cluster, SplitMix64 random, RunTally tally)
{
    private const long MaxGapMs = 3_000;
    private const long SyncMs = 10_000;
    private const long ResponseMs = 25_000;
    private const long HistoryAgeMs = 60_000;

    private static readonly string[] Patterns = ["*", "q*", "q1", "passing*", "sched*"];

    private readonly List<(SimulatedNode Node, Node Process, Task Response)> _calls = [];
    private long _dueMs;

    /// <summary>Starts the next change when it is due. Called after every step of the faults.</summary>
    public void Act()
    {
        long nowMs = cluster.Clock.MonotonicMicroseconds / 1000;
        if (nowMs < _dueMs)
            return;
        _dueMs = nowMs + random.NextBelow(MaxGapMs);
        SimulatedNode node = cluster.Nodes[(int)random.NextBelow(cluster.Nodes.Count)];
        if (node is not { Node: { } process, IsRunning: true, IsPaused: false })
            return;
        var quota = new Quota(
            Patterns[random.NextBelow(Patterns.Length)],
            MaxQueues: random.NextBelow(2) == 0 ? null : random.NextBelow(5),
            MaxBytes: random.NextBelow(2) == 0 ? null : 1_000L << (int)random.NextBelow(10)
        );
        cluster.AddToTimeline($"node {node.Id} is asked to set {quota}");
        _calls.Add((node, process, Put(process, quota).AsTask()));
    }

    /// <summary>Leaves the quotas in place for the drain. In half of the runs, one of them is far exceeded.</summary>
    public void Finish()
    {
        cluster.RunUntil(
            () => _calls.TrueForAll(call => call.Response.IsCompleted || call.Node.Node != call.Process),
            "every change of a quota completes",
            ResponseMs,
            20
        );
        Node first = cluster.Nodes[0].Node!;
        if (random.NextBelow(2) == 0)
            cluster.Await(Put(first, new Quota("*", MaxQueues: null, MaxBytes: 100)), "a quota is set");
        cluster.RunUntil(() => AreInSync(cluster), "every shard has the first shard's quotas", SyncMs, 20);
        RunTally.Count(tally.Healed, "quotas that reached every shard", first.QuotasOf(default).Rows.Count);
    }

    /// <summary>Deletes the quotas. Some runs first wait until the leaders may remove the succeeded jobs early.</summary>
    public void AfterDrain()
    {
        if (random.NextBelow(4) == 0)
            cluster.RunFor(HistoryAgeMs);
        DeleteAll(cluster);
    }

    /// <summary>
    /// Requires that every shard on every node gets the first shard's quotas (property P11), before and after deleting them.
    /// </summary>
    public static void DeleteAll(SimulatedCluster cluster)
    {
        Node first = cluster.Nodes[0].Node!;
        while (true)
        {
            ReadOutcome read = cluster.Await(
                first.ReadAsync(default, ReadConsistency.Linearizable, 0, (_, _, _) => true),
                "a read"
            );
            cluster.RunUntil(() => AreInSync(cluster), "every shard has the first shard's quotas", SyncMs, 20);
            if (first.QuotasOf(default).Rows is [var row, ..])
                cluster.Await(Put(first, new Quota(row.Quota.Pattern, null, null)), "a quota is deleted");
            else if (read.Decided)
                return;
            cluster.RunFor(20);
        }
    }

    private static bool AreInSync(SimulatedCluster cluster)
    {
        Quota[] expected = [.. cluster.Nodes[0].Node!.QuotasOf(default).Rows.Select(row => row.Quota)];
        return cluster
            .Nodes.SelectMany(node => node.Node!.Shards.Select(node.Node.QuotasOf))
            .All(table => table.Rows.Select(row => row.Quota).SequenceEqual(expected));
    }

    private static ValueTask<CommandOutcome> Put(Node node, Quota quota) =>
        node.SubmitOwnedAsync(default, CommandType.PutQuota, Encode(quota));

    private static byte[] Encode(Quota quota)
    {
        using var body = new PooledBuffer();
        PutQuotaCommand.Write(new MessagePackWriter(body), quota);
        return body.WrittenSpan.ToArray();
    }
}
