using System.Globalization;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Knows which cluster this node belongs to, and which peers belong to another one with the same name. Runs on the replica loop
/// unless noted otherwise. See docs/decisions/0054-one-cluster.md.
/// </summary>
internal sealed class ClusterIdentity(NodeShared node, CheckpointLoop checkpoints, CheckpointFiles files, StrayMarkers markers)
{
    public const string WarningCode = "other_cluster";

    private const string MarkerPrefix = "founded-";
    private const string Runbook = "\"A node belongs to another cluster\" in the runbooks";

    /// <summary>Rejected peers are dialed every two seconds, so one that was not seen for this long has stopped.</summary>
    private const long ForgetAfterMs = 30_000;

    private readonly SortedDictionary<NodeId, (bool ListsThisNode, long SeenAtMs)> _others = new(
        markers.Witnesses.ToDictionary(static peer => peer, static _ => (true, 0L))
    );
    private ulong _foundingId = files.Disk.ListFiles(files.DirectoryOf(default)).Select(IdIn).DefaultIfEmpty().Max();
    private volatile bool _isStray = markers.Witnesses.Length > 0;

    /// <summary>This node's committed <see cref="MemberInfo.FoundingId"/>, or 0 if it knows none. Thread-safe.</summary>
    public ulong FoundingId => Volatile.Read(ref _foundingId);

    /// <summary>Whether the peers show that this node's cluster is not the one that the operator intended. Thread-safe.</summary>
    public bool IsStray => _isStray;

    public IEnumerable<ClusterWarning> Warnings =>
        _others.Keys.Select(peer => new ClusterWarning(
            WarningCode,
            peer,
            $"Node {peer} belongs to another cluster with the same name, so the two nodes do not connect."
                + (_isStray ? $" This node ({node.Self}) is the stray one, and rejects new jobs." : ""),
            $"The stray node may have jobs that no other node has. Do not delete its data, and follow {Runbook}."
        ));

    /// <summary>A stray node's clients still call it after the real cluster has removed it, so a witness stays one.</summary>
    public void OtherClusterFound(Handshake theirs, long nowMs) =>
        _others[theirs.Node] = (theirs.ListsTarget || (_isStray && _others.GetValueOrDefault(theirs.Node).ListsThisNode), nowMs);

    public void Connected(NodeId peer) => _others.Remove(peer);

    /// <summary>
    /// Returns whether a peer is connected and is known to belong to this cluster. A connection alone does not show that, because
    /// a node without an id matches every handshake.
    /// </summary>
    public static bool IsOfOwnCluster(ReplicaLoop loop, NodeId peer) =>
        loop.IncarnationOf(peer) is { } incarnation
        && loop.Shards[0].Raft.Membership is { } membership
        && (
            membership.Contains(peer, incarnation)
            || (loop.Configuration.FoundingIdOf(peer) is { } id && membership.Voters.Any(voter => voter.FoundingId == id))
        );

    /// <summary>
    /// Returns whether this node is about to commit an id alone. It must not meet other nodes until then, because the messages of
    /// one cluster's leader can stop the nodes of another.
    /// </summary>
    public bool IsFoundingAlone(MembershipRecord? membership) =>
        _foundingId == 0 && (membership is null ? node.Options is { Members.Count: 1, Join: false } : IsOnlyVoter(membership));

    /// <summary>
    /// Returns whether to drop a peer's Raft messages. A leader of release 1.1 has no id, so even another cluster's can connect.
    /// </summary>
    public bool Ignores(RaftNode shard, NodeId peer) =>
        shard.Membership is { } membership
        && (_isStray || (shard.Role == Role.Leader && IsOnlyVoter(membership)))
        && membership.Find(peer) is null;

    public void Sweep(ReplicaLoop loop, long nowMs)
    {
        RaftNode firstShard = loop.Shards[0].Raft;
        if (firstShard.Membership is not { } membership)
            return;
        // An uncommitted id can be replaced, and so can that of an earlier incarnation while a leader of 1.1 changes the members.
        if (
            _foundingId == 0
            && firstShard.MembershipIndex <= firstShard.CommitIndex
            && membership.Find(node.Self) is { FoundingId: not 0 } self
            && self.Incarnation == node.Incarnation
        )
        {
            Adopt(self.FoundingId);
            loop.MembershipChanged();
        }

        if (_others.Count == 0 && !_isStray && markers.Witnesses.Length == 0)
            return;
        // A stray node must not resume confirming jobs merely because the other cluster is down.
        foreach (NodeId peer in _others.Keys.Where(peer => !_isStray && nowMs - _others[peer].SeenAtMs > ForgetAfterMs).ToList())
            _others.Remove(peer);
        // The setting alone may be outdated, and that of a node that has joined may list only the founder.
        HashSet<NodeId> members =
        [
            node.Self,
            .. node.Options.Members.Select(static member => member.Id),
            .. membership.Voters.Select(static voter => voter.Id),
        ];
        // An old machine proves nothing if its cluster does not expect this node, or if its successor is connected.
        NodeId[] witnesses = [.. _others.Keys.Where(peer => _others[peer].ListsThisNode && !IsOfOwnCluster(loop, peer))];
        _isStray = 2 * witnesses.Count(members.Contains) > members.Count || (IsOnlyVoter(membership) && witnesses.Length > 0);
        markers.Save(_isStray ? witnesses : []);
    }

    private bool IsOnlyVoter(MembershipRecord membership) =>
        membership is { Voters: [var voter], IsJoint: false } && voter.Id == node.Self && voter.Incarnation == node.Incarnation;

    private static ulong IdIn(string fileName) =>
        fileName.StartsWith(MarkerPrefix, StringComparison.Ordinal)
        && ulong.TryParse(
            fileName.AsSpan(MarkerPrefix.Length),
            NumberStyles.HexNumber,
            CultureInfo.InvariantCulture,
            out ulong id
        )
            ? id
            : 0;

    /// <summary>
    /// Also records the id in the name of an empty file, because a restarted node does not know what is committed until it has
    /// accepted a leader. If the disk is full, the next start learns the id and tries again.
    /// </summary>
    private void Adopt(ulong id)
    {
        Volatile.Write(ref _foundingId, id);
        string name = $"{MarkerPrefix}{id:x16}";
        checkpoints.Post(new CheckpointTask(() => StateMark.TryCreate(files.Disk, files.DirectoryOf(default), name)));
    }
}
