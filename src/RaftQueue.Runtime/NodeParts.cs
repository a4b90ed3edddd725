using RaftQueue.Consensus;
using RaftQueue.Jobs.Statistics;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The components of a node, constructed in dependency order.</summary>
/// <param name="Source">Serves checkpoints to peers and backups.</param>
internal sealed record NodeParts(
    NodeShared Shared,
    ReplicaLoop Replica,
    ApplyLoop[] ApplyLoops,
    StatisticsFile Statistics,
    ShardApply[] Applies,
    CheckpointFiles Files,
    CheckpointSource Source,
    PageLoops Pages,
    IDisposable? DirectoryLock
)
{
    private readonly List<(NodeLoop Loop, ILoopHandle Handle)> _loops = [];
    private volatile bool _hasFailed;

    public IEnumerable<LoopStatus> Loops => _loops.Select(each => each.Loop.Status);

    /// <inheritdoc cref="Node.IsBusy"/>
    public bool IsBusy => Replica.Handle?.IsBusy == true || ApplyLoops.Any(static loop => loop.Handle?.IsBusy == true);

    public static NodeParts Open(NodeOptions options, NodeEnvironment environment)
    {
        OpenedDirectory directory = OpenedDirectory.Open(options, environment);
        try
        {
            return Open(options, environment, directory);
        }
        catch
        {
            // The usual cause is that the peer address is already in use.
            directory.Dispose();
            throw;
        }
    }

    private static NodeParts Open(NodeOptions options, NodeEnvironment environment, OpenedDirectory directory)
    {
        var shared = new NodeShared(options, environment, directory);
        var statistics = new StatisticsFile(options, environment.Disk, environment.Log);
        int loopCount = Math.Min(options.Shards, environment.Cores);
        ApplyLoop[] loops = [.. statistics.Load().Split(loopCount).Select((part, number) => new ApplyLoop(shared, number, part))];
        var replica = new ReplicaLoop(shared) { ApplyWatches = [.. loops.Select(static loop => new ApplyWatch(loop))] };
        var checkpoints = new CheckpointLoop(shared, replica, directory.Files);
        var pages = new PageLoops(checkpoints, new EvictionLoop());
        var applies = new ShardApply[options.Shards];
        var replicas = new ShardReplica[options.Shards];
        for (int i = 0; i < options.Shards; i++)
        {
            var shard = new ShardId((ushort)i);
            ShardOpening opening = directory.Shards[i];
            ApplyLoop apply = loops[i % loopCount];
            applies[i] = new ShardApply(shared, apply, pages, shard, opening.State) { HeldUpTo = opening.HeldUpTo };
            apply.Add(applies[i]);
            RaftNode raft = NewRaft(shared, shard, opening.Start, environment.Random);
            if (opening.Bootstrap is { } membership)
            {
                raft.Bootstrap(membership, shared.Clock.MonotonicMicroseconds / 1000);
                replica.Peers.RestoreMaxClusterVersions(membership.Voters, opening.BootstrapVersions);
            }

            replicas[i] = new ShardReplica(shared, replica, raft, applies[i], shard, opening.LastStampMs)
            {
                Files = directory.Files,
            };
            if (opening.StateNeeded is { } index)
                replicas[i].AwaitState(index);
        }

        replica.Use(replicas);
        shared.StoreOf = shard => applies[shard.Value].Store;
        MarkCorruptJob[] marks = [.. applies.Select(shard => new MarkCorruptJob(checkpoints, directory.Files, shard.Shard))];
        void OnCorruptPages(ShardId shard, PageName[] corrupt)
        {
            checkpoints.Post(marks[shard.Value]);
            replica.Post(_ => replica.Transfers.CorruptPages.Add(shard, replica.Shard(shard).Link, corrupt));
        }

        var source = new CheckpointSource(directory.Files, environment.Clock, environment.Log, OnCorruptPages);
        NodePeers peers = environment.Network(source);
        checkpoints.Post(new ScrubPagesJob(checkpoints, directory.Files, shared, OnCorruptPages));
        shared.Network = peers.Network;
        shared.Process = environment.Random.NextUInt64();
        replica.Bootstrap = new BootstrapRounds(shared, directory.Files, directory.Shards);
        replica.Identity = new ClusterIdentity(shared, checkpoints, directory.Files, new(checkpoints, directory.Files));
        replica.Hashes = new StateHashWatch(shared, directory.Files);
        foreach (ShardApply shard in applies)
            ReportCheckpoints(directory.Files[shard.Shard], shard, replica.Hashes);
        replica.Transfers = new StateTransfer(shared, checkpoints, directory.Files, peers.Transfers);
        return new NodeParts(shared, replica, loops, statistics, applies, directory.Files, source, pages, directory.Lock);
    }

    /// <summary>
    /// Registers the hashes of the checkpoints that exist at startup, so that they are compared with the peers' to detect
    /// diverged state. Also reports the checkpoint file's size.
    /// </summary>
    private static void ReportCheckpoints(CheckpointFile file, ShardApply shard, StateHashWatch hashes)
    {
        if (file.Older is { } older)
            hashes.AddInitialCheckpoint(shard.Shard, older.Index, file.OlderRootHash);
        if (file.Newest is { } newest)
            hashes.AddInitialCheckpoint(shard.Shard, newest.Index, file.RootHash);
        shard.Link.CheckpointWritten(LogIndex.Zero, 0, 0, file.FileBytes);
    }

    /// <summary>Starts the loops and the peer network.</summary>
    /// <param name="onFailure">Called with the exception if the node must stop.</param>
    public void StartLoops(ILoopHost host, Action<Exception> onFailure)
    {
        void Failed(Exception exception)
        {
            _hasFailed = true;
            Shared.Log.Error("a loop failed; stopping the node", exception);
            onFailure(exception);
        }

        ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false)
        {
            var loop = new NodeLoop(name, body, Shared.Clock, Failed);
            ILoopHandle handle = host.Start(name, loop, lowPriority);
            _loops.Add((loop, handle));
            return handle;
        }

        ILoopHandle log = Start("log", Shared.Wal);
        ILoopHandle segments = Start("segments", Shared.Wal.Preparation, lowPriority: true);
        Shared.Wal.Attach(Replica, log.Wake, segments.Wake);
        Pages.Checkpoints.Handle = Start("checkpoint", Pages.Checkpoints, lowPriority: true);
        Pages.Evictions.Handle = Start("eviction", Pages.Evictions);
        foreach (ApplyLoop apply in ApplyLoops)
            apply.Handle = Start(apply.Name, apply);
        // Register the peers before listening, because connections from unknown nodes are rejected.
        Replica.Peers.UpdatePeers(Replica.Shards);
        Shared.Network.Start(new PeerEvents(Shared, Replica, onFailure));
        Replica.Handle = Start("replica", Replica);
        Replica.Handle.Wake();
        log.Wake();
        segments.Wake();
        foreach (ApplyLoop apply in ApplyLoops)
            apply.Handle!.Wake();
    }

    /// <summary>Stops the peer network and the loops, completes all open requests, and closes the data directory.</summary>
    public async Task CloseAsync()
    {
        await Replica.Transfers.StopAsync().ConfigureAwait(false);
        await Shared.Network.DisposeAsync().ConfigureAwait(false);
        for (int i = _loops.Count - 1; i >= 0; i--)
            _loops[i].Handle.Stop();
        foreach (ShardReplica shard in Replica.Shards)
            shard.Abandon();
        Replica.Changes.Abandon();
        Replica.Delays.Abandon();
        foreach (ShardApply shard in Applies)
            shard.Abandon();
        Shared.Reads.Abandon();
        if (!_hasFailed)
            Statistics.Save(JobStatistics.Merge([.. ApplyLoops.Select(static loop => loop.Statistics)]));
        Shared.Wal.Dispose();
        Files.Dispose();
        foreach (ShardApply shard in Applies)
            shard.State.Pages.Dispose();
        DirectoryLock?.Dispose();
    }

    private static RaftNode NewRaft(NodeShared shared, ShardId shard, RaftStart start, IRandomSource random)
    {
        NodeOptions options = shared.Options;
        ulong seed = random.NextUInt64();
        var raftOptions = new RaftOptions
        {
            Self = shared.Self,
            SelfIncarnation = shared.Incarnation,
            Shard = shard,
            ElectionTimeoutMs = options.ElectionTimeoutMs,
            MaxUncommittedBytes = options.MaxUncommittedBytes,
            HeartbeatMs = options.HeartbeatMs,
            NewFoundingId = shard.Value == 0 ? seed : 0,
        };
        raftOptions = raftOptions with { CommitNoticeMs = Math.Min(raftOptions.CommitNoticeMs, options.HeartbeatMs - 1) };
        return new RaftNode(
            raftOptions,
            start,
            shared.Wal.Log(shard),
            new SplitMix64(seed),
            shared.Clock.MonotonicMicroseconds / 1000
        );
    }
}
