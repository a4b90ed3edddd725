using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Responds to peers' queries for this node's state hash at an index, as soon as that index has been applied. Used on the apply
/// loop.
/// </summary>
internal sealed class StateHashResponder(ShardApply apply, NodeShared node)
{
    private const int MaxWaiting = 64;

    private readonly List<(NodeId Peer, LogIndex Index)> _waiting = [];

    public void OnQuery(NodeId peer, LogIndex index)
    {
        if (index <= apply.Store.AppliedIndex)
            Respond(peer, index);
        else if (_waiting.Count < MaxWaiting)
            _waiting.Add((peer, index));
    }

    public void Serve()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (_waiting[i].Index > apply.Store.AppliedIndex)
                continue;
            Respond(_waiting[i].Peer, _waiting[i].Index);
            _waiting.RemoveAt(i);
        }
    }

    private void Respond(NodeId peer, LogIndex index)
    {
        // The hash is unavailable if the index is too old or was applied before a restart. No response is sent then.
        if (apply.Store.TryStateHashAt(index, out ulong hash))
            NodeMessageCodec.Send(node, peer, apply.Shard, NodeMessageKind.HashReply, (ulong)index.Value, hash);
    }
}
