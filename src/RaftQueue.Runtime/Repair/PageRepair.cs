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
    NodeShared node, CheckpointFiles files, ITransferClient client, ShardId shard, PageName[] pages, NodeId[] sources, CancellationToken stopping)
    : ICheckpointJob
{
    private readonly List<PageName> _left = [.. pages];
    private readonly List<PageName> _written = [];
    private volatile bool _isOver;
    private volatile int _open = pages.Length;
    private volatile int _mended;
    private volatile int _from;
    private long _bytes;

    public ShardId Shard => shard;

    /// <summary>Whether the repair has ended, successfully or not. This and the next four properties are thread-safe.</summary>
    public bool IsOver => _isOver;

    /// <summary>The number of pages that are not repaired yet.</summary>
    public int Open => _open;

    /// <summary>The number of pages that are durably repaired.</summary>
    public int Mended => _mended;

    /// <summary>The peer that pages are being fetched from.</summary>
    public NodeId From => new(_from);

    /// <summary>The number of page bytes received.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The task of the running repair. It never faults, and is a completed task before the repair starts.</summary>
    public Task Begun { get; private set; } = Task.CompletedTask;

    /// <summary>The pages that no peer had. Valid after the repair has ended.</summary>
    public IReadOnlyList<PageName> Left => _left;

    /// <summary>The exception from a bug or a disk failure, if any. Valid after the repair has ended.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Starts the repair. Called once, on the checkpoint loop.</summary>
    public long RunSlice(long nowMicroseconds)
    {
        Begun = RunAsync();
        return ILoopBody.Never;
    }

    private async Task RunAsync()
    {
        try
        {
            using CheckpointReader? own = files.OpenOwnReader(shard);
            // pages that changed since then have been rewritten
            int kept = _left.Count - _left.RemoveAll(name => own?.Has(name) != true);
            _open = kept;
            for (int i = 0; i < sources.Length && _left.Count > 0; i++)
            {
                _from = sources[i].Value;
                await WriteFromAsync(sources[i], own!).ConfigureAwait(false);
                Settle(own!);
            }

            node.Log.Info($"shard {shard}: found {kept} corrupt pages and repaired {kept - _left.Count} from peers");
        }
        catch (OperationCanceledException)
        {
            node.Log.Info($"shard {shard}: page repair canceled because the node is stopping");
        }
        catch (Exception exception)
        {
            Failure = exception;
        }

        _isOver = true;
    }

    private async Task WriteFromAsync(NodeId from, CheckpointReader own)
    {
        TransferOpening opening = await client.OpenAsync(from, shard, LogIndex.Zero, stopping).ConfigureAwait(false);
        if (!opening.IsOpen) return;
        await using ITransferStream stream = opening.Stream;
        foreach (PageName[] names in _left.Chunk(TransferLimits.MaxNames).ToList())
        {
            if (await stream.AskAsync(names, stopping).ConfigureAwait(false) is not null) return;
            TransferAnswer answer = await stream.ReadAsync(stopping).ConfigureAwait(false);
            if (answer.Broken is not null || answer.IsGone) return;
            Write(answer, own);
        }
    }

    private void Write(TransferAnswer answer, CheckpointReader own)
    {
        ReadOnlySpan<byte> contents = answer.Contents.Span;
        for (int i = 0; i < answer.Names.Count; i++)
        {
            if (!answer.Found[i]) continue;
            int length = answer.Names[i].ContentBytes;
            if (own.TryMend(answer.Names[i], contents[..length])) _written.Add(answer.Names[i]);
            contents = contents[length..];
            Volatile.Write(ref _bytes, _bytes + length);
        }
    }

    /// <summary>Syncs the repaired pages. They total at most 16 MiB, so this does not delay the log's fsync for long.</summary>
    private void Settle(CheckpointReader own)
    {
        if (_written.Count == 0) return;
        own.SyncMended();
        foreach (PageName name in _written) _left.Remove(name);
        _mended += _written.Count;
        _open = _left.Count;
        _written.Clear();
    }
}
