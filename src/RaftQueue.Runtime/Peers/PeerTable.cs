using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Tracks the connected peers with their incarnations, and the peers that the network should connect to. Owned by the replica
/// loop, but <see cref="IsConnected"/> may be called from any thread.
/// </summary>
internal sealed class PeerTable(NodeShared node)
{
    private const int MaxCallers = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, PeerAddress> _callers = [];
    private readonly Dictionary<NodeId, long> _reconnections = [];
    private readonly Dictionary<NodeId, Handshake> _connected = [];
    private readonly HashSet<NodeId> _closing = [];
    private readonly Dictionary<NodeId, byte> _maxClusterVersions = [];

    public bool IsConnected(NodeId peer) => HandshakeOf(peer) is not null;

    public Handshake? HandshakeOf(NodeId peer)
    {
        lock (_gate)
            return _connected.GetValueOrDefault(peer);
    }

    /// <summary>
    /// Returns the newest cluster version in a node's last handshake. For this node, and for one of which nothing is known, it is
    /// the newest that this node supports.
    /// </summary>
    public byte LastMaxClusterVersionOf(NodeId id) => _maxClusterVersions.GetValueOrDefault(id, node.Options.MaxClusterVersion);

    /// <summary>Restores the versions of a <see cref="BootstrapFile"/>. Called before the loop starts.</summary>
    public void RestoreMaxClusterVersions(IEnumerable<MemberInfo> voters, IEnumerable<byte> versions)
    {
        foreach ((MemberInfo voter, byte version) in voters.Zip(versions).Where(each => each.First.Id != node.Self))
            _maxClusterVersions[voter.Id] = version;
    }

    public void Connected(NodeId peer, Handshake theirs)
    {
        _maxClusterVersions[peer] = theirs.MaxClusterVersion;
        lock (_gate)
        {
            _connected[peer] = theirs;
            if (!_reconnections.TryAdd(peer, 0))
                _reconnections[peer]++;
        }
    }

    /// <summary>Returns the number of connections with a peer after the first one. May be called from any thread.</summary>
    public long ReconnectionsOf(NodeId peer)
    {
        lock (_gate)
            return _reconnections.GetValueOrDefault(peer);
    }

    /// <summary>
    /// Handles a connection attempt by an unknown node of this cluster. It may be about to be added, may have been added while
    /// this node was down and be the leader now, or may have been removed without knowing it. Returns true if the node is newly
    /// admitted, which lasts until it disconnects.
    /// </summary>
    public bool TryAdmit(Handshake theirs) =>
        _callers.Count < MaxCallers && _callers.TryAdd(theirs.Node, new PeerAddress(theirs.Node, theirs.PeerAddress));

    /// <summary>Makes <see cref="UpdatePeers"/> close a peer's connection once, so that the handshake is repeated.</summary>
    public void Reconnect(NodeId peer) => _closing.Add(peer);

    public void Disconnected(NodeId peer)
    {
        _closing.Remove(peer);
        _callers.Remove(peer);
        lock (_gate)
            _connected.Remove(peer);
    }

    public List<NodeId> ConnectedPeers()
    {
        lock (_gate)
            return [.. _connected.Keys];
    }

    /// <summary>
    /// Updates the network's peers to the union of all shards' members, the configured members and the connected nodes, because
    /// an outdated membership may lack the current leader. The network does not filter by incarnation, because an outdated
    /// membership may list an old incarnation of the node that would update it. Raft itself drops messages from unknown
    /// incarnations.
    /// </summary>
    public void UpdatePeers(IReadOnlyList<ShardReplica> shards)
    {
        var peers = new SortedDictionary<NodeId, PeerAddress>();
        foreach (ShardReplica shard in shards)
        {
            if (shard.Raft.Membership is not { } membership)
                continue;
            foreach (MemberInfo member in membership.Outgoing.Concat(membership.Learners).Concat(membership.Voters))
                peers[member.Id] = new PeerAddress(member.Id, node.Options.MovedMember(member.Id)?.Peer ?? member.PeerAddress);
        }

        if (!shards[0].Loop.Identity.IsFoundingAlone(shards[0].Raft.Membership))
        {
            foreach (MemberOptions member in node.Options.Members)
                peers.TryAdd(member.Id, new PeerAddress(member.Id, member.Peer));
            foreach (PeerAddress caller in _callers.Values)
                peers.TryAdd(caller.Id, caller);
        }

        // Stay connected to former members so that they can be notified of their removal.
        foreach (NodeId connected in ConnectedPeers())
            peers.TryAdd(connected, new PeerAddress(connected, HandshakeOf(connected)!.PeerAddress));
        node.Network.UpdatePeers([.. peers.Values.Where(peer => peer.Id != node.Self && !_closing.Contains(peer.Id))]);
    }
}
