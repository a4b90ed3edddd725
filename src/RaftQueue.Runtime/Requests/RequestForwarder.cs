using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Forwards this node's requests for one shard to a remote leader. Requests from the same replica loop iteration share frames.
/// </summary>
internal sealed class RequestForwarder(ShardReplica replica, NodeShared node)
{
    /// <summary>The encoding buffer is trimmed to this size after use, because every shard has one.</summary>
    private const int KeptBytes = 256 * 1024;

    private readonly List<PendingRequest> _requests = [];
    private readonly PooledBuffer _buffer = new();

    public void Add(PendingRequest request) => _requests.Add(request);

    public void Clear() => _requests.Clear();

    /// <summary>Sends the queued requests. Those that cannot be sent return to the router.</summary>
    public void Flush(long nowMicroseconds)
    {
        // A request that was rejected after it was routed must not be sent.
        _requests.RemoveAll(static request => request.Rejected);
        int next = 0;
        while (next < _requests.Count)
        {
            int end = FillFrame(next, nowMicroseconds, out ReadOnlyMemory<byte> rest);
            NodeMessageCodec.EndData(_buffer, rest.Length);
            NodeId leader = replica.Raft.Leader;
            bool sent =
                !leader.IsNone
                && leader != node.Self
                && node.Network.Send(
                    leader,
                    FrameKind.Forward,
                    replica.Shard,
                    urgent: _requests[next].IsLease || _requests[next].SharesEntry,
                    _buffer.WrittenSpan,
                    rest
                );
            for (; next < end; next++)
            {
                if (sent)
                    _requests[next].Sent(leader);
                else
                    replica.Router.Return(_requests[next]);
            }
        }

        _requests.Clear();
        _buffer.Clear(KeptBytes);
    }

    /// <summary>
    /// Encodes requests, starting at <paramref name="start"/>, into one payload and returns the index of the first request left
    /// over. A large body is not copied but returned in <paramref name="rest"/>, to be sent after the payload.
    /// </summary>
    private int FillFrame(int start, long nowMicroseconds, out ReadOnlyMemory<byte> rest)
    {
        rest = default;
        _buffer.Clear();
        PendingRequest first = _requests[start];
        if (first.IsLease)
        {
            ulong waitMs = (ulong)Math.Max(0, (first.WaitUntilMicroseconds - nowMicroseconds) / 1000);
            NodeMessageCodec.Write(_buffer, NodeMessageKind.Lease, first.Number, waitMs);
            _buffer.Write(first.Body.Span);
            return start + 1;
        }

        NodeMessageCodec.Write(_buffer, NodeMessageKind.Commands);
        if (first.Body.Length > EntryBuilder.TargetBytes)
        {
            WriteHeader(first);
            rest = first.Body;
            return start + 1;
        }

        int end = start;
        while (
            end < _requests.Count
            && _requests[end].SharesEntry == first.SharesEntry
            && (first.SharesEntry ? end == start || !_requests[end - 1].IsLease : !_requests[end].IsLease)
            && (end == start || _buffer.Length + _requests[end].Body.Length <= EntryBuilder.TargetBytes)
        )
        {
            WriteHeader(_requests[end]);
            _buffer.Write(_requests[end++].Body.Span);
        }

        return end;
    }

    private void WriteHeader(PendingRequest request)
    {
        CommandFrame.WriteHeader(
            _buffer.GetSpan(CommandFrame.HeaderSize),
            (ushort)request.Type,
            node.Incarnation,
            request.Number,
            request.Body.Length
        );
        _buffer.Advance(CommandFrame.HeaderSize);
    }
}
