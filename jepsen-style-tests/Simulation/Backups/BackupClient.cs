using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Requests backups from random nodes while the workload and the faults run. Some backups overlap, some clients leave, and some
/// nodes die. A backup may fail; one that completes must be consistent.
/// </summary>
internal sealed class BackupClient(SimulatedCluster cluster, SplitMix64 random, RunTally tally)
{
    /// <summary>Restoring costs far more than taking a backup, so only this many backups per run are restored.</summary>
    private const int MaxRestores = 3;

    private const long MaxGapMs = 8_000;
    private const long MaxBusyMs = 500;

    /// <summary>
    /// A backup that is due is delayed by up to this long until some shard has undelivered messages for another shard, so that
    /// backups capture such messages.
    /// </summary>
    private const long MaxWaitMs = 3_000;

    private readonly List<Request> _running = [];
    private readonly List<Request> _kept = [];
    private long _dueMs = 1_000;
    private int _completed;

    private long NowMs => cluster.Clock.MonotonicMicroseconds / 1000;

    /// <summary>
    /// Collects finished backups and requests the next one when it is due. Called after every simulation step while faults are
    /// injected.
    /// </summary>
    public void Act()
    {
        Poll();
        if (NowMs < _dueMs || (NowMs < _dueMs + MaxWaitMs && !cluster.Nodes.Exists(HasMessages)))
            return;
        _dueMs = NowMs + random.NextBelow(random.NextBelow(5) == 0 ? 20 : MaxGapMs);
        SimulatedNode node = cluster.Nodes[(int)random.NextBelow(cluster.Nodes.Count)];
        if (node is not { Node: { } process, IsPaused: false })
            return;
        if (random.NextBelow(2) == 0)
            KeepShardBusy(node, process.Shards[(int)random.NextBelow(process.Shards.Count)]);
        var request = new Request(node, process, $"the backup that node {node.Id} began at {NowMs} ms")
        {
            LeavesAtMs = random.NextBelow(6) == 0 ? NowMs + random.NextBelow(30) : long.MaxValue,
            Applied = [.. process.Shards.Select(shard => cluster.Nodes.Max(each => AppliedIndex(each, shard)))],
        };
        cluster.AddToTimeline($"a backup is requested from node {node.Id}");
        request.Written = process.WriteBackupAsync(request.Output, null, request.Left.Token);
        _running.Add(request);
    }

    /// <summary>Makes the next backup begin in the next step.</summary>
    public void RequestNow() => _dueMs = NowMs - MaxWaitMs;

    /// <summary>Disconnects all clients that are still waiting for a backup.</summary>
    public void Leave()
    {
        foreach (Request request in _running)
            request.LeavesAtMs = 0;
        Poll();
    }

    /// <summary>
    /// Restores a sample of the completed backups, each into a new cluster, and checks that the restored state is consistent
    /// (property P17) and has the backup's cluster version (P18).
    /// </summary>
    public void CheckRestores(Workload workload, GroundTruth truth, UpgradeChecker upgrades)
    {
        foreach (Request request in _kept)
        {
            using var restored = new RestoredCluster(request.Output.ToArray(), workload, cluster.Clock.WallUnixMs);
            byte[] versions = [.. truth.Shards.Select(shard => upgrades.VersionAt(shard.Shard, restored.Cut[shard.Shard.Value]))];
            restored.Start(request.Name, versions, cluster.PreviousRelease);
            for (int shard = 0; shard < workload.Shards; shard++)
            {
                Require.That(
                    restored.Cut[shard].Value >= request.Applied[shard],
                    $"P17: {request.Name} lacks entries of shard {shard} that were applied before it began"
                );
            }

            RestoreRecord record = restored.Drain(request.Name);
            ShardExchange[] before =
            [
                .. truth.Shards.SelectMany(shard => shard.ExchangesThrough(restored.Cut[shard.Shard.Value])),
            ];
            RestoreChecker.Check(record with { BeforeBackup = before });
            restored.RequireVersionThenUpgrade(request.Name, Math.Max(versions.Max(), ClusterVersions.Automatic));
            if (versions.Min() < Releases.New)
                RunTally.Count(
                    tally.Upgrades,
                    $"restored backups from {(versions.Max() < Releases.New ? "before" : "within")} the upgrade"
                );
            RunTally.Count(tally.Healed, "backups restored");
            RunTally.Count(tally.Healed, "messages pending in restored backups", record.Pending.Count);
        }
    }

    private static bool HasMessages(SimulatedNode node) =>
        node.Node is { } process && Array.Exists(process.Parts.Applies, shard => shard.Link.Applied.HasMessages);

    private static long AppliedIndex(SimulatedNode node, ShardId shard) =>
        node.Node?.Parts.Applies[shard.Value].Link.AppliedIndex.Value ?? 0;

    /// <summary>
    /// Delays the node's checkpoint loop and requests a checkpoint, so that the shard is still writing it when the backup begins,
    /// as is common with large states. The node then skips that shard's next checkpoint, so the shards in the backup are seconds
    /// apart.
    /// </summary>
    private void KeepShardBusy(SimulatedNode node, ShardId shard)
    {
        if (node.Loops!.StalledSince(Loop.Checkpoint) is not null)
            return;
        node.Loops.Hold(Loop.Checkpoint, node.Clock.MonotonicMicroseconds + (random.NextBelow(MaxBusyMs) * 1000));
        _ = node.Node!.RequestCheckpointAsync(shard).AsTask();
    }

    private void Poll()
    {
        for (int i = _running.Count - 1; i >= 0; i--)
        {
            Request request = _running[i];
            // Do not cancel the backup of a crashed process, because that would run its cleanup code after the crash.
            bool isAlive = request.Node.Node == request.Process;
            if (isAlive && NowMs >= request.LeavesAtMs)
                request.Left.Cancel();
            if (isAlive && !request.Written.IsCompleted)
                continue;
            _running.RemoveAt(i);
            if (IsComplete(request.Written))
                Keep(request);
            else
                RunTally.Count(tally.Healed, "backups that did not complete");
        }
    }

    /// <summary>
    /// Returns whether the backup was written successfully. Rethrows any exception that an injected fault cannot explain.
    /// </summary>
    private static bool IsComplete(Task<NotAppliedReason> written)
    {
        if (!written.IsCompleted || written.IsCanceled)
            return false;
        if (written.Exception?.InnerException is IOException or SimulatedCrashException)
            return false;
        return written.GetAwaiter().GetResult() == NotAppliedReason.None;
    }

    /// <summary>
    /// Randomly determines whether this completed backup becomes the one that the run later restores and checks. Reservoir
    /// sampling makes every completed backup equally likely to be chosen.
    /// </summary>
    private void Keep(Request request)
    {
        RunTally.Count(tally.Accepted, "backups");
        long index = random.NextBelow(++_completed);
        if (_kept.Count < MaxRestores)
            _kept.Add(request);
        else if (index < MaxRestores)
            _kept[(int)index] = request;
    }

    private sealed record Request(SimulatedNode Node, Node Process, string Name)
    {
        public MemoryStream Output { get; } = new();

        public CancellationTokenSource Left { get; } = new();

        public Task<NotAppliedReason> Written { get; set; } = null!;

        public long LeavesAtMs { get; set; }

        /// <summary>For each shard, the highest index that any node had applied when the backup was requested.</summary>
        public required long[] Applied { get; init; }
    }
}
