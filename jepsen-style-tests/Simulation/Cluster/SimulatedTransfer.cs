using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>
/// A checkpoint transfer connection in virtual time. All its messages pass through the transport's codec. Faults on the path can
/// break it, stall it, or flip a bit in the data that the sender read. Meanwhile either end may die or write its next checkpoint.
/// </summary>
internal sealed class SimulatedTransfer(SimulatedNetwork network, SimulatedPeer receiver, NodeId from, ShardId shard)
    : ITransferStream
{
    private const long IdleMicroseconds = 10_000_000;
    private const long WaitMicroseconds = 100_000;
    private const long MaxBytesPerMs = 50_000;

    private readonly Queue<Task<TransferReadResult>> _responses = new();
    private TransferHead? _head;
    private ITransferReader? _reader;
    private bool _isRepair;
    private SimulatedPeer? _sender;
    private string? _broken;
    private long _requestedBytes;
    private long _carriedBytes; // how many of the requested bytes had been delivered at time _carriedAt
    private long _carriedAt;

    public ReadOnlyMemory<byte> Info => _head!.Info;

    public int Outstanding => _responses.Count;

    private long BytesPerMs => network.Conditions.TransferBytesPerMs is > 0 and var slow && !Path.IsCalm ? slow : MaxBytesPerMs;

    private NetworkPath Path => network.Path(from, receiver.Id);

    public async ValueTask<TransferOutcome> ReopenAsync(LogIndex atLeast, CancellationToken cancellation)
    {
        long pause = network.TransferMicroseconds + Path.Random.NextBelow(5_000);
        return await Later(pause, () => Open(atLeast), TransferOutcome.Unreachable, cancellation).ConfigureAwait(false);
    }

    public ValueTask<string?> RequestAsync(ReadOnlyMemory<PageName> names, CancellationToken cancellation)
    {
        if (_broken is not null)
            return ValueTask.FromResult<string?>(_broken);
        PageName[] requested = SimulatedNetwork.ThroughCodec(new PageRequest(names.ToArray())).Names;
        long bytes = 0;
        foreach (PageName name in requested)
            bytes += name.ContentBytes;
        Carry();
        long end = _requestedBytes += bytes;
        TransferReadResult onTimeout = TransferReadResult.Break("timed out");
        _responses.Enqueue(Later(network.TransferMicroseconds, () => Read(requested), onTimeout, cancellation, end));
        return ValueTask.FromResult<string?>(null);
    }

    public async ValueTask<TransferReadResult> ReadAsync(CancellationToken cancellation)
    {
        TransferReadResult response = await _responses.Dequeue().ConfigureAwait(false);
        _broken ??= response.Broken;
        return _broken is null ? response : TransferReadResult.Break(_broken);
    }

    public ValueTask DisposeAsync()
    {
        _broken ??= "closed";
        _reader?.Dispose();
        _reader = null;
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Runs <c>work</c> once the transfer has delivered <c>carriedBytes</c> in total and a further <c>microseconds</c> have
    /// passed. Returns <paramref name="onTimeout"/> instead if the network path between the nodes is stalled for too long.
    /// </summary>
    private Task<T> Later<T>(long microseconds, Func<T> work, T onTimeout, CancellationToken cancellation, long carriedBytes = 0)
    {
        var done = new TaskCompletionSource<T>();
        cancellation.Register(() => done.TrySetCanceled(cancellation));
        WhenCarried(carriedBytes, () => After(microseconds, Run, IdleMicroseconds));
        return done.Task;

        void Run(bool reached)
        {
            if (!done.Task.IsCompleted)
                done.TrySetResult(reached ? work() : onTimeout);
        }
    }

    /// <summary>Runs the action once the transfer has delivered this many bytes in total at its simulated bandwidth.</summary>
    private void WhenCarried(long bytes, Action then)
    {
        Carry();
        long left = bytes - _carriedBytes;
        if (left <= 0)
            then();
        else
            network.At(network.NowMicroseconds + Math.Min(WaitMicroseconds, (left * 1000 / BytesPerMs) + 1), () =>
                WhenCarried(bytes, then)
            );
    }

    private void Carry()
    {
        long carried = (network.NowMicroseconds - _carriedAt) * BytesPerMs / 1000;
        if (carried == 0)
            return;
        _carriedBytes = Math.Min(_requestedBytes, _carriedBytes + carried);
        _carriedAt = network.NowMicroseconds;
    }

    private void After(long microseconds, Action<bool> then, long timeout)
    {
        network.At(network.NowMicroseconds + microseconds, () =>
        {
            // The receiver's process has ended, so drop the callback and close the sender's reader, as a closed connection would.
            if (receiver.IsGone)
            {
                _reader?.Dispose();
                _reader = null;
                return;
            }

            long held = Math.Max(network.PausedUntil(receiver.Id), Math.Max(Path.CloggedUntil, network.PausedUntil(from)));
            bool isStalled = Path.IsCut || network.Path(receiver.Id, from).IsCut || _sender is { IsSilent: true };
            if (held <= network.NowMicroseconds && !isStalled)
                then(true);
            else if (timeout <= 0 && network.PausedUntil(receiver.Id) <= network.NowMicroseconds)
                then(false);
            else
                After(WaitMicroseconds, then, timeout - WaitMicroseconds);
        });
    }

    private TransferOutcome Open(LogIndex atLeast)
    {
        _sender ??= network.Find(from);
        if (_sender?.Handler is null || _sender.IsGone || _broken is not null)
            return TransferOutcome.Unreachable;
        TransferRequest request = SimulatedNetwork.ThroughCodec(new TransferRequest(shard, atLeast));
        _reader?.Dispose();
        _isRepair = atLeast == LogIndex.Zero;
        _reader = _sender.Source.Open(request.Shard, request.AtLeast);
        _head = SimulatedNetwork.ThroughCodec(TransferHead.Of(_reader));
        if (_reader is not null && network.RewriteTransferInfo is { } rewrite)
            _head = _head with { Info = rewrite(_head.Info) };
        return _head.Outcome;
    }

    private TransferReadResult Read(PageName[] names)
    {
        network.BeforeTransferResponse?.Invoke(from);
        if (_broken is not null)
            return TransferReadResult.Break(_broken);
        if (_sender!.IsGone)
            return TransferReadResult.Break("the peer is gone");
        if (Path.BreaksTransfers)
            return TransferReadResult.Break("the connection broke");
        byte[] buffer = new byte[TransferLimits.MaxContentBytes];
        PageResponse sent = PageResponse.Read(_reader!, names, buffer);
        int contents = sent.Contents.Length;
        network.TransferBytes += contents;
        if (Path.CorruptsTransfers && contents > 0)
            buffer[Path.Random.NextBelow(contents)] ^= (byte)(1 << (int)Path.Random.NextBelow(8));
        TransferReadResult? response = SimulatedNetwork.ThroughCodec(sent).ToResult(names);
        Require.That(response is not null, $"P10: a transfer response from node {from} can be decoded");
        // Report a missing page: a checkpoint that is open for sending has every page in its page table, unless the disk was
        // corrupted. Repair transfers are exempt, because a node that repairs its own pages may request pages that the sender
        // does not have.
        bool lacks = !_isRepair && !response.IsGone && response.Found.Contains(false);
        if (lacks)
            network.PageMissing?.Invoke(from);
        return response;
    }
}
