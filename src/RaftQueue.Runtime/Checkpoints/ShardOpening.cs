using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>
/// Recovers a shard's starting point: the newest intact checkpoint and the log after it. If only state pages are corrupt, the log
/// is kept and the node takes part in consensus normally while the state is fetched from a peer. Raft discards a log that does
/// not continue from the checkpoint. Until a peer has brought the log back to its former end, the node votes only for candidates
/// that have all of those entries.
/// </summary>
internal sealed class ShardOpening(ShardId shard, WriteAheadLog wal, CheckpointFiles files, INodeLog nodeLog)
{
    private byte[] _bootstrapVersions = [];
    private bool _hasDiverged; // the stored state has diverged, as opposed to being corrupt

    public ShardId Shard => shard;

    public OpenShard State { get; private set; } = null!;

    public RaftStart Start { get; private set; } = null!;

    public long LastStampMs { get; private set; }

    /// <summary>
    /// The cluster's initial membership, or null once this node has stored the first log entry, which records that membership.
    /// </summary>
    public MembershipRecord? Bootstrap { get; private set; }

    /// <summary>The newest cluster version that each voter of <see cref="Bootstrap"/> supported when it responded.</summary>
    public IReadOnlyList<byte> BootstrapVersions => _bootstrapVersions;

    /// <summary>
    /// Normally zero. If the shard's checkpoints are unusable, its state starts empty and this is the last index of its log. The
    /// state must not be read until the log has been applied again up to that index.
    /// </summary>
    public LogIndex HeldUpTo { get; private set; }

    /// <summary>
    /// The minimum index of the checkpoint that must be fetched from a peer, because the local state is corrupt. The local log is
    /// intact and starts after this index. Null if no such checkpoint is needed.
    /// </summary>
    public LogIndex? StateNeeded { get; private set; }

    /// <summary>Whether the shard has never stored anything, except possibly a restored backup.</summary>
    public bool IsBlank { get; private set; }

    /// <summary>The root hash of the state that was restored from a backup, or 0 if there is none.</summary>
    public ulong RestoredRoot { get; private set; }

    public static ShardOpening Open(ShardId shard, WriteAheadLog wal, CheckpointFiles files, INodeLog log)
    {
        var opening = new ShardOpening(shard, wal, files, log);
        opening.Run();
        return opening;
    }

    /// <summary>Loads the state and metadata of a file's newest checkpoint. Only a few pages are read.</summary>
    public static (OpenShard State, CheckpointInfo Info) Load(
        CheckpointFile file,
        PageStoreOptions options,
        byte maxClusterVersion
    )
    {
        PageStore pages = file.Load(options);
        CheckpointInfo info = file.Newest!;
        MembershipRecord? membership = MembershipOf(info);
        Invariant.That(info.IsRestored || membership is not null, "a checkpoint holds the membership of its index");
        try
        {
            JobStore store = JobStore.Open(pages, maxClusterVersion);
            Invariant.That(
                store.AppliedIndex == info.Index && store.StateHash == info.StateHash,
                "a checkpoint's state matches its metadata"
            );
            // The loops read these values at startup. Read them here first, because a corrupt page can still be handled at this
            // point.
            _ = store.NextDueMs;
            if (store.Settings.Shards > 1)
                store.PublishFullLimits();
            return (new OpenShard(pages, store, membership), info);
        }
        catch
        {
            pages.Dispose();
            throw;
        }
    }

    private OpenShard Blank(CheckpointFile file, PageStoreOptions options)
    {
        PageStore pages = PageStore.Create(options, file);
        return new OpenShard(pages, JobStore.Create(pages, shard, files.MaxClusterVersion), null);
    }

    private void Run()
    {
        RecoveredShard recovered = wal.Recovered(shard);
        if (files.IsOnlyCopy && (recovered.HardState is null || recovered.VoteFloor is not null))
            throw new StorageCorruptedException($"the log or the hard state is corrupt or missing: {recovered.CorruptionReport}");
        if (recovered.CorruptionReport is { } report)
            nodeLog.Error($"shard {shard}: the log is corrupt: {report}");
        if (recovered.HardState is null)
        {
            nodeLog.Error(
                $"shard {shard}: both copies of the hard state are corrupt. This node's term and vote are unknown, "
                    + $"so it cannot take part in consensus."
                    + " Stop it, move its data directory aside and start it with an empty one; it then rejoins automatically"
            );
        }

        files.Disk.CreateDirectory(files.DirectoryOf(shard));
        CheckpointInfo? info = LoadState();
        files.Loaded(shard);
        IStoredLog log = wal.Log(shard);
        bool heldMore = files.NeedsRepair(shard) || log.FirstIndex > LogIndex.Zero.Next || recovered.VoteFloor is not null;
        if (info is null && heldMore)
            HeldUpTo = LogIndex.Max(log.LastIndex, recovered.VoteFloor?.Index ?? LogIndex.Zero);
        if (info is null && recovered.HardState is not null)
            info = KeepLog(log);
        LogIndex checkpointIndex = info?.Index ?? LogIndex.Zero;
        LastStampMs = LastStamp(log, info);
        IsBlank =
            (info is null || info.IsRestored)
            && log.LastIndex <= checkpointIndex
            && recovered.VoteFloor is null
            && !files.NeedsRepair(shard);
        if (IsBlank)
            Bootstrap = BootstrapFile.Read(files, shard, out _bootstrapVersions);
        if (IsBlank && info is not null)
            RestoredRoot = files[shard].RootHash;
        Start = new RaftStart
        {
            HardState = recovered.HardState,
            CheckpointIndex = checkpointIndex,
            CheckpointTerm = info?.Term ?? Term.Zero,
            CheckpointMembership = State.Membership ?? (info is null ? null : MembershipOf(info)),
            VoteFloor = recovered.VoteFloor,
        };
    }

    private CheckpointInfo? LoadState()
    {
        CheckpointFile file = files.Open(shard);
        PageStoreOptions options = files.StoreOptions(shard);
        if (StateMark.Repair.IsSet(files.Disk, files.DirectoryOf(shard)))
        {
            nodeLog.Error(
                $"shard {shard}: the stored state differs from the cluster's; it will be rebuilt from the log or a peer"
            );
            _hasDiverged = true;
            file.Invalidate(isOnlyCorrupt: false);
            files.SetNeedsRepair(shard);
        }
        else
        {
            if (files.Begin(shard, LogBaseIndex(file)))
                nodeLog.Warning(
                    $"shard {shard}: the state was in doubt; replaying the log from {file.Newest?.Index ?? LogIndex.Zero}"
                );
            if (StateMark.Corrupt.IsSet(files.Disk, files.DirectoryOf(shard)))
                VerifyAll(file);
            CheckpointInfo? info = TryLoad(file, options);
            foreach (CheckpointCorruption corruption in file.Corruptions)
                nodeLog.Error($"shard {shard}: corrupt checkpoint: {corruption}");
            if (files.IsOnlyCopy && (info?.Index ?? LogIndex.Zero).Next < wal.Log(shard).FirstIndex)
                throw new StorageCorruptedException("the checkpoint from which the log continues is corrupt or missing");
            if (info is not null)
                return info;
            if (file.Corruptions.Count > 0)
            {
                nodeLog.Error($"shard {shard}: no checkpoint is intact; the corrupt pages will be fetched from a peer");
                file.Invalidate(isOnlyCorrupt: true);
                files.SetNeedsRepair(shard);
            }
        }

        State = Blank(file, options);
        return null;
    }

    /// <summary>
    /// Finds the metadata of the corrupt or missing checkpoint from which the log continues. With that metadata, Raft can keep
    /// the log; discarding the log could lose a committed entry if the other nodes that store the entry did the same. Returns
    /// null if no checkpoint matches, or if the complete log is available for replay.
    /// </summary>
    private CheckpointInfo? KeepLog(IStoredLog log)
    {
        if (_hasDiverged || log.FirstIndex == LogIndex.Zero.Next)
            return null;
        foreach (
            CheckpointInfo named in files[shard]
                .ListedAtOpen.Concat(CheckpointManifest.Read(files.Disk, files.DirectoryOf(shard)))
        )
        {
            bool continues = log.FirstIndex <= named.Index.Next && log.TermAt(named.Index) == named.Term;
            if (!continues || MembershipOf(named) is null)
                continue;
            StateNeeded = log.FirstIndex.Previous;
            return named;
        }

        return null;
    }

    private static MembershipRecord? MembershipOf(CheckpointInfo info) =>
        MembershipRecord.TryDecode(info.Membership, out MembershipRecord? membership) ? membership : null;

    /// <summary>
    /// Returns the index of the oldest local checkpoint from which the log can be replayed, or zero if replay would start from
    /// the empty state. The state at the returned index is known to be correct, because the log is truncated only up to a
    /// checkpoint whose hash a majority agreed on.
    /// </summary>
    private LogIndex LogBaseIndex(CheckpointFile file)
    {
        IStoredLog log = wal.Log(shard);
        if (file.Newest is not { } newest)
            return LogIndex.Zero;
        if (log.LastIndex < newest.Index)
            return newest.Index; // the log restarts after this checkpoint
        if (log.FirstIndex == LogIndex.Zero.Next)
            return LogIndex.Zero;
        return file.Older is { } older && log.FirstIndex <= older.Index.Next ? older.Index : newest.Index;
    }

    private CheckpointInfo? TryLoad(CheckpointFile file, PageStoreOptions options)
    {
        while (file.Newest is not null)
        {
            try
            {
                (State, CheckpointInfo info) = Load(file, options, files.MaxClusterVersion);
                return info;
            }
            catch (CheckpointCorruptedException)
            {
                // One of the few pages read during loading is corrupt. Verify all pages and drop the corrupt checkpoints.
                VerifyAll(file);
            }
        }

        return null;
    }

    /// <summary>Reads every page and drops the checkpoints that contain a corrupt one.</summary>
    private void VerifyAll(CheckpointFile file)
    {
        nodeLog.Warning($"shard {shard}: a page could not be read earlier; verifying all pages");
        try
        {
            if (file.Newest is not null)
                file.Verify();
            if (file.Corruptions.Count == 0)
                StateMark.Corrupt.Clear(files.Disk, files.DirectoryOf(shard));
        }
        catch (CheckpointCorruptedException exception)
        {
            nodeLog.Error($"shard {shard}: every checkpoint failed verification", exception);
        }

        files.AllPagesVerified(shard);
    }

    private static long LastStamp(IStoredLog log, CheckpointInfo? info)
    {
        var last = new List<LogEntry>();
        if (log.LastIndex > LogIndex.Zero && log.Read(log.LastIndex, log.LastIndex, long.MaxValue, last) == 1)
        {
            return last[0].Header.TimestampMs;
        }

        return info?.TimestampMs ?? 0;
    }
}
