using System.Collections.Concurrent;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Collects the lease requests that are waiting for jobs across the cluster. Each node knows the requests of its own clients,
/// regardless of which leader they wait on, and queries the other nodes for theirs. Thread-safe.
/// </summary>
internal sealed class WaitingLeases(NodeShared node)
{
    /// <summary>
    /// The size limit for one node's list of waiting lease requests. It is enough for a few thousand, and further requests are
    /// omitted.
    /// </summary>
    private const int MaxBytes = 256 * 1024;

    private readonly ConcurrentDictionary<ulong, TaskCompletionSource<ReadOnlyMemory<byte>>> _pending = [];
    private ulong _last = node.FirstNumber;

    /// <summary>
    /// Returns the encoded lease requests that are waiting for jobs on this node and on each peer that responds in time.
    /// </summary>
    public async Task<ReadOnlyMemory<byte>[]> ReadAsync(IReadOnlyList<NodeId> peers, CancellationToken cancellationToken) =>
        [LocalLeases(), .. await Task.WhenAll(peers.Select(peer => QueryAsync(peer, cancellationToken))).ConfigureAwait(false)];

    public void OnQuery(NodeId peer, ulong number)
    {
        using var buffer = new PooledBuffer(16);
        NodeMessageCodec.Write(buffer, NodeMessageKind.WaitingReply, number);
        byte[] leases = LocalLeases();
        NodeMessageCodec.EndData(buffer, leases.Length);
        node.Network.Send(peer, FrameKind.Forward, new ShardId(0), urgent: false, buffer.WrittenSpan, leases);
    }

    public void OnResponse(ulong number, ReadOnlyMemory<byte> leases)
    {
        if (_pending.TryGetValue(number, out TaskCompletionSource<ReadOnlyMemory<byte>>? completion))
            completion.TrySetResult(leases);
    }

    private async Task<ReadOnlyMemory<byte>> QueryAsync(NodeId peer, CancellationToken cancellationToken)
    {
        ulong number = Interlocked.Increment(ref _last);
        var completion = new TaskCompletionSource<ReadOnlyMemory<byte>>(node.CompletionOptions);
        _pending[number] = completion;
        if (!NodeMessageCodec.Send(node, peer, new ShardId(0), NodeMessageKind.Waiting, number))
            completion.TrySetResult(default);
        using (cancellationToken.UnsafeRegister(_ => completion.TrySetResult(default), null))
        {
            ReadOnlyMemory<byte> leases = await completion.Task.ConfigureAwait(false);
            _pending.TryRemove(number, out _);
            return leases;
        }
    }

    private byte[] LocalLeases()
    {
        var requests = new List<PendingRequest>();
        for (int shard = 0; shard < node.Options.Shards; shard++)
            node.Replies.CopyTo(new ShardId((ushort)shard), requests);
        using var leases = new PooledBuffer();
        foreach (PendingRequest request in requests)
        {
            if (request.IsLease && leases.Length + request.Body.Length <= MaxBytes)
                leases.Write(request.Body.Span);
        }

        return leases.WrittenSpan.ToArray();
    }
}
