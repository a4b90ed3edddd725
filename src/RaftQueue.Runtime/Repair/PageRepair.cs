using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Repairs corrupt pages of this node's newest checkpoint, such as those found while serving a peer. Each page is fetched by name
/// and hash from any peer that has it and is rewritten in place. The pages from each peer are synced immediately and count as
/// repaired only then. The node keeps running, but still stops if it needs a page before that page is repaired. Pages that no
/// peer has remain corrupt until they are needed or until the next start, which verifies every page.
/// </summary>
internal sealed class PageRepair(
    NodeShared node,
    CheckpointFiles files,
    ITransferClient client,
    ShardId shard,
    PageName[] pages,
    NodeId[] sources,
    CancellationToken stopping
) : ICheckpointJob
{
    private readonly List<PageName> _remaining = [.. pages];
    private readonly List<PageName> _written = [];
    private volatile bool _isFinished;
    private volatile int _open = pages.Length;
    private volatile int _repaired;
    private volatile int _from;
    private long _bytes;

    public ShardId Shard => shard;

    /// <summary>
    /// Whether the repair has ended, successfully or not. Safe to read from any thread, as are the progress counters.
    /// </summary>
    public bool IsFinished => _isFinished;

    /// <summary>The number of pages that are not repaired yet.</summary>
    public int Open => _open;

    /// <summary>The number of pages that are durably repaired.</summary>
    public int Repaired => _repaired;

    /// <summary>The peer that pages are being fetched from.</summary>
    public NodeId From => new(_from);

    /// <summary>The number of page bytes received.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The task of the running repair. It never faults, and is a completed task before the repair starts.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>The corrupt pages that could not be fetched from any peer. Valid after the repair has ended.</summary>
    public IReadOnlyList<PageName> Remaining => _remaining;

    /// <summary>The exception from a bug or a disk failure, if any. Valid after the repair has ended.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Starts the repair. Called once, on the checkpoint loop.</summary>
    public long RunSlice(long nowMicroseconds)
    {
        Completion = RunAsync();
        return ILoopBody.Never;
    }

    private async Task RunAsync()
    {
        try
        {
            using CheckpointReader? own = files.OpenOwnReader(shard);
            // Skip pages that the newest checkpoint no longer contains, because they have been rewritten since the corruption was
            // found.
            int kept = _remaining.Count - _remaining.RemoveAll(name => own?.Has(name) != true);
            _open = kept;
            for (int i = 0; i < sources.Length && _remaining.Count > 0; i++)
            {
                _from = sources[i].Value;
                await WriteFromAsync(sources[i], own!).ConfigureAwait(false);
                SyncRepaired(own!);
            }

            node.Log.Info($"shard {shard}: found {kept} corrupt pages and repaired {kept - _remaining.Count} from peers");
        }
        catch (OperationCanceledException)
        {
            node.Log.Info($"shard {shard}: page repair canceled because the node is stopping");
        }
        catch (Exception exception)
        {
            Failure = exception;
        }

        _isFinished = true;
    }

    private async Task WriteFromAsync(NodeId from, CheckpointReader own)
    {
        TransferOpening opening = await client.OpenAsync(from, shard, LogIndex.Zero, stopping).ConfigureAwait(false);
        if (!opening.IsOpen)
            return;
        await using ITransferStream stream = opening.Stream;
        foreach (PageName[] names in _remaining.Chunk(TransferLimits.MaxNames).ToList())
        {
            if (await stream.RequestAsync(names, stopping).ConfigureAwait(false) is not null)
                return;
            TransferReadResult response = await stream.ReadAsync(stopping).ConfigureAwait(false);
            if (response.Broken is not null || response.IsGone)
                return;
            Write(response, own);
        }
    }

    private void Write(TransferReadResult response, CheckpointReader own)
    {
        ReadOnlySpan<byte> contents = response.Contents.Span;
        for (int i = 0; i < response.Names.Count; i++)
        {
            if (!response.Found[i])
                continue;
            int length = response.Names[i].ContentBytes;
            if (own.TryRepair(response.Names[i], contents[..length]))
                _written.Add(response.Names[i]);
            contents = contents[length..];
            Volatile.Write(ref _bytes, _bytes + length);
        }
    }

    /// <summary>Syncs the repaired pages. They total at most 16 MiB, so this does not delay the log's fsync for long.</summary>
    private void SyncRepaired(CheckpointReader own)
    {
        if (_written.Count == 0)
            return;
        own.SyncRepairs();
        foreach (PageName name in _written)
            _remaining.Remove(name);
        _repaired += _written.Count;
        _open = _remaining.Count;
        _written.Clear();
    }
}
