using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// One shard of an <see cref="OfflineBackup"/>: its newest trustworthy checkpoint, and all intact entries that follow it. It
/// works on a copy of the checkpoint file, to which it can evict pages.
/// </summary>
internal sealed class ReplayedState(OfflineBackup backup, ShardId shard) : IDisposable
{
    private const int CopyBytes = 1 << 20;

    private readonly string _directory = Path.Combine(backup.Directory, $"shard-{shard.Value}");
    private CheckpointFile? _file;
    private OpenShard? _state;

    public JobStore Store => _state!.Store;

    private string CheckpointPath => Path.Combine(_directory, "checkpoint");

    /// <summary>Builds the state, and adds a warning for everything that had to be left out.</summary>
    /// <exception cref="IOException">The shard has no usable state.</exception>
    public void Replay(OfflineLog log, PageStoreOptions options, List<string> warnings, CancellationToken cancellationToken)
    {
        _file = CheckpointFile.OpenOrCreate(backup.Scratch, CopyCheckpointFile(cancellationToken), new CheckpointOptions());
        DropUntrustedCheckpoints(_file, log, warnings);
        _state = _file.Newest is null ? Blank(_file, options) : ShardOpening.Load(_file, options, ClusterVersions.Newest).State;
        using var output = new ApplyOutput();
        foreach (LogEntry entry in log.EntriesAfter(shard, Store.AppliedTerm, Store.AppliedIndex))
        {
            cancellationToken.ThrowIfCancellationRequested();
            Store.Apply(entry.Header, entry.Bytes.Span, output);
            output.Clear();
            Store.TrimBuffers();
        }

        if (Store.AppliedIndex == LogIndex.Zero)
            throw new IOException(
                $"'{backup.Directory}' has no usable state for shard {shard}: neither an intact checkpoint nor a log that starts "
                    + "at the first entry. The node was new, was still fetching its state, or has corrupt data; "
                    + "'raftqueue check' shows details. Use another node's directory, or restore your latest backup."
            );
        if (backup.Source.FileExists(CheckpointFile.FetchingPath(CheckpointPath)))
            warnings.Add($"shard {shard}: the node was fetching a newer state from a peer, so its own may be far behind");
        // The manifest reveals a lost checkpoint that the log never reached, because it was fetched from a peer.
        LogIndex end = CheckpointManifest
            .Read(backup.Source, _directory)
            .Select(static info => info.Index)
            .Append(log.RecordedEnd(shard))
            .Max();
        if (end > Store.AppliedIndex)
            warnings.Add(
                $"shard {shard}: entries {Store.AppliedIndex.Next} to {end} are left out, because the first is unreadable"
            );
    }

    /// <summary>Writes the current state to the copy of the checkpoint file, and opens it for reading.</summary>
    public ITransferReader WriteCheckpoint()
    {
        var info = new CheckpointInfo
        {
            Shard = shard,
            Index = Store.AppliedIndex,
            Term = Store.AppliedTerm,
            TimestampMs = Store.LastTimestampMs,
            StateHash = Store.StateHash,
        };
        using (CheckpointWriter writer = _file!.BeginWrite(_state!.Pages.Freeze(info)))
        {
            while (writer.Outcome == CheckpointOutcome.Writing && writer.RunOnce()) { }

            if (writer.Outcome == CheckpointOutcome.DiskFull)
                throw new IOException(backup.DiskFullMessage);
            if (writer.Outcome != CheckpointOutcome.Ready)
                throw new IOException($"the state of shard {shard} could not be written: {writer.Outcome}.");
            writer.Commit();
        }

        return new Reader(_file.OpenReader()!);
    }

    public void Dispose()
    {
        _state?.Store.Dispose();
        _state?.Pages.Dispose();
        _file?.Dispose();
    }

    private OpenShard Blank(CheckpointFile file, PageStoreOptions options)
    {
        PageStore pages = PageStore.Create(options, file);
        return new OpenShard(pages, JobStore.Create(pages, shard), null);
    }

    private string CopyCheckpointFile(CancellationToken cancellationToken)
    {
        string path = Path.Combine(backup.ScratchDirectory, $"checkpoint-{shard.Value}");
        if (!backup.Source.FileExists(CheckpointPath))
            return path;
        using IDiskFile from = backup.Source.Open(CheckpointPath, create: false);
        using IDiskFile to = backup.Scratch.Open(path, create: true);
        byte[] buffer = new byte[CopyBytes];
        for (long offset = 0; from.ReadAt(offset, buffer) is > 0 and var count; offset += count)
        {
            cancellationToken.ThrowIfCancellationRequested();
            to.WriteAt(offset, buffer.AsSpan(0, count));
        }

        return path;
    }

    /// <summary>Leaves the newest checkpoint that is intact and that the node itself would have used, or none.</summary>
    private void DropUntrustedCheckpoints(CheckpointFile file, OfflineLog log, List<string> warnings)
    {
        if (StateMark.Repair.IsSet(backup.Source, _directory))
        {
            warnings.Add($"shard {shard}: the checkpoints are not used, because a majority had contradicted this node's state");
            file.RollBackTo(LogIndex.Zero);
        }
        else if (ReplayMarker.Read(backup.Source, _directory) is { } agreed)
        {
            warnings.Add($"shard {shard}: this node's state was in doubt after entry {agreed}");
            // The marker is outdated if the log was truncated since, which requires an agreement on a later checkpoint.
            Term term = file.Older?.Index == agreed ? file.Older.Term : Term.Zero;
            if (log.EntriesAfter(shard, term, agreed).Any())
                file.RollBackTo(agreed);
        }

        try
        {
            if (file.Newest is not null)
                file.Verify();
        }
        catch (CheckpointCorruptedException)
        {
            warnings.Add($"shard {shard}: no checkpoint is intact, so the log is replayed from its start");
        }

        warnings.AddRange(
            file.Corruptions.Select(corruption => $"shard {shard}: a corrupt checkpoint is not used: {corruption}")
        );
    }

    private sealed class Reader(CheckpointReader reader) : ITransferReader
    {
        public ReadOnlyMemory<byte> InfoBytes { get; } =
            CheckpointInfoCodec.Encode(new OfferedCheckpoint(reader.Info, reader.RootHash, reader.Pages));

        public bool TryRead(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents, out int written)
        {
            written = reader.Read(names, found, contents);
            return true;
        }

        public void Dispose() => reader.Dispose();
    }
}
