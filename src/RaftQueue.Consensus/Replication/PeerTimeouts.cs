using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The timeouts that the peers are configured with, which differ from this node's during a rolling change. They affect only
/// liveness, because no node derives authority from elapsed time.
/// </summary>
internal sealed class PeerTimeouts(RaftOptions own)
{
    private readonly Dictionary<NodeId, int> _heartbeatsMs = [];
    private readonly Dictionary<NodeId, int> _electionTimeoutsMs = [];

    /// <summary>
    /// The shortest heartbeat interval of this node and the connected peers. A leader uses it so that no follower times out.
    /// </summary>
    public int HeartbeatMs { get; private set; } = own.HeartbeatMs;

    /// <summary>Returns the peer's last known election timeout, or this node's if the peer has reported none.</summary>
    public int ElectionTimeoutMsOf(NodeId peer) => _electionTimeoutsMs.GetValueOrDefault(peer, own.ElectionTimeoutMs);

    /// <summary>Records the values of a peer that has connected. A value that is not positive counts as unreported.</summary>
    public void Opened(NodeId peer, int heartbeatMs, int electionTimeoutMs)
    {
        _heartbeatsMs[peer] = heartbeatMs > 0 ? heartbeatMs : own.HeartbeatMs;
        _electionTimeoutsMs[peer] = electionTimeoutMs > 0 ? electionTimeoutMs : own.ElectionTimeoutMs;
        UpdateHeartbeat();
    }

    /// <summary>Forgets the peer's heartbeat interval. Its election timeout is kept to interpret its last report.</summary>
    public void Closed(NodeId peer)
    {
        _heartbeatsMs.Remove(peer);
        UpdateHeartbeat();
    }

    private void UpdateHeartbeat() => HeartbeatMs = _heartbeatsMs.Values.Append(own.HeartbeatMs).Min();
}
