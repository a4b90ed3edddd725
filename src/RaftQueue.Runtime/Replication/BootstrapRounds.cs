using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Bootstraps a new cluster. A node without a log takes part in Raft only after every configured member has reported that it has
/// no log either and has the same ClusterId, Shards and members. All nodes then know the same initial membership, including
/// incarnations (data directory ids), and the elected leader writes it as entry 1. A member that starts late simply receives that
/// entry. If any member was restored from a backup, all must have been restored from the same one. Runs on the replica loop.
/// </summary>
internal sealed class BootstrapRounds(NodeShared node, CheckpointFiles files, ShardOpening[] shards)
{
    private const long QueryIntervalMicroseconds = 100_000;
    private const long LogMissingAfterMicroseconds = 10_000_000;

    private readonly ulong _membersDigest = BootstrapResponse.DigestOf(
        node.Options.Members.Select(member => new PeerAddress(member.Id, member.Peer))
    );
    private readonly Dictionary<NodeId, BootstrapResponse> _responses = [];
    private readonly bool[] _blank = [.. shards.Select(shard => shard.IsBlank)];
    private readonly ulong[] _states = [.. shards.Select(shard => shard.RestoredRoot)];
    private readonly HashSet<string> _warned = new(StringComparer.Ordinal);
    private long _queriedAt = long.MinValue / 2;
    private long _waitsSince;

    /// <summary>Returns this node's response to a bootstrap query. Thread-safe.</summary>
    public BootstrapResponse CreateResponse()
    {
        lock (_blank)
        {
            return new BootstrapResponse
            {
                Incarnation = node.Incarnation,
                ClusterId = node.Options.ClusterId,
                Shards = node.Options.Shards,
                MembersDigest = _membersDigest,
                BlankShards = [.. _blank],
                States = Array.TrueForAll(_states, state => state == 0) ? [] : _states,
            };
        }
    }

    public void OnResponse(NodeId peer, BootstrapResponse response) => _responses[peer] = response;

    /// <summary>Discards a disconnected peer's response, which may be outdated.</summary>
    public void RemovePeer(NodeId peer) => _responses.Remove(peer);

    /// <summary>Queries the peers and bootstraps each waiting shard once all of them have responded.</summary>
    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        bool waiting = false;
        foreach (ShardReplica shard in loop.Shards)
        {
            UpdateBlank(shard);
            if (shard.Raft.Membership is not null || !IsBlank(shard.Shard) || node.Options.Join)
                continue;
            waiting = true;
            if (AllAreBlank(shard.Shard))
                Begin(loop, shard, nowMicroseconds);
        }

        if (!waiting || nowMicroseconds - _queriedAt < QueryIntervalMicroseconds)
            return;
        _queriedAt = nowMicroseconds;
        if (_waitsSince == 0)
            _waitsSince = nowMicroseconds;
        if (nowMicroseconds - _waitsSince > LogMissingAfterMicroseconds)
            LogMissingMembers();
        foreach (NodeId peer in loop.Peers.ConnectedPeers())
        {
            node.Network.Send(peer, FrameKind.BootstrapRequest, default, urgent: true, default);
        }
    }

    /// <summary>
    /// Detects that this node, restored from a backup to form a new cluster, has reached a cluster that is already running: a
    /// leader's commit index is below the index of the restored state. The node then restarts, discards that state and fetches
    /// the running cluster's.
    /// </summary>
    public void DetectRunningCluster(ShardReplica shard, Message message)
    {
        if (
            message.Kind is not (MessageKind.Append or MessageKind.Heartbeat)
            || shard.Raft.IsBootstrapped
            || message.Commit >= shard.Raft.CommitIndex
        )
            return;
        foreach (ShardOpening each in shards)
            files.TryMark(each.Shard, StateMark.Repair);
        string error =
            $"this node was restored from a backup but found a running cluster led by node {message.From}; "
            + $"it will fetch that cluster's state instead";
        node.Log.Error(error);
        throw new StateDivergedException(error);
    }

    private void LogMissingMembers()
    {
        string missing = string.Join(
            ", ",
            node.Options.Members.Where(member => member.Id != node.Self && !_responses.ContainsKey(member.Id))
                .Select(member => member.Id)
        );
        if (missing.Length > 0 && _warned.Add($"missing {missing}"))
            node.Log.Info($"the cluster starts when all nodes listed in Members have responded; still waiting for: {missing}");
    }

    private bool IsBlank(ShardId shard)
    {
        lock (_blank)
            return _blank[shard.Value];
    }

    private void UpdateBlank(ShardReplica shard)
    {
        if (!shard.Raft.IsBootstrapped)
            return;
        lock (_blank)
            _blank[shard.Shard.Value] = false;
    }

    private bool AllAreBlank(ShardId shard)
    {
        foreach (MemberOptions member in node.Options.Members)
        {
            if (member.Id == node.Self)
                continue;
            if (!_responses.TryGetValue(member.Id, out BootstrapResponse? response))
                return false;
            if (response.ClusterId != node.Options.ClusterId || response.Shards != node.Options.Shards)
                return false;
            // The cluster already exists, so its nodes may have other lists of members.
            if (!response.BlankShards[shard.Value])
                return false;
            if (response.MembersDigest != _membersDigest)
            {
                if (_warned.Add($"members of {member.Id}"))
                {
                    node.Log.Error($"Members differs between this node and node {member.Id}; the cluster cannot start");
                }

                return false;
            }

            if (HasOtherState(response))
            {
                if (_warned.Add($"state of {member.Id}"))
                {
                    node.Log.Error(
                        $"this node and node {member.Id} were not restored from the same backup with the same options; "
                            + "the cluster cannot start. Run 'raftqueue restore' with the same file for every node, "
                            + "and pass --without-tokens for all of them or for none"
                    );
                }

                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether any shard that is blank on both nodes has a different restored state. No shard starts then, because a node
    /// can be restored again only as a whole.
    /// </summary>
    private bool HasOtherState(BootstrapResponse response) =>
        Enumerable
            .Range(0, _states.Length)
            .Any(shard =>
                response.BlankShards[shard]
                && IsBlank(new ShardId((ushort)shard))
                && (response.States.Count == 0 ? 0 : response.States[shard]) != _states[shard]
            );

    private void Begin(ReplicaLoop loop, ShardReplica shard, long nowMicroseconds)
    {
        var membership = new MembershipRecord(
            node.Options.Members.Select(member => new MemberInfo(
                member.Id,
                member.Id == node.Self ? node.Incarnation : _responses[member.Id].Incarnation,
                member.Peer,
                member.Http
            ))
        );
        try
        {
            // The membership must be durable before any vote. Otherwise a crash before the first entry could leave nodes with
            // different initial memberships.
            byte[] versions = [.. membership.Voters.Select(voter => loop.Peers.LastMaxClusterVersionOf(voter.Id))];
            BootstrapFile.Write(files, shard.Shard, membership, versions);
        }
        catch (DiskException exception) when (exception.IsDiskFull)
        {
            // No other node knows of the membership yet, so it is safe to retry the write periodically until the disk has space.
            if (_warned.Add("disk full"))
                node.Log.Error($"shard {shard.Shard}: the cluster cannot start because the disk is full", exception);
            return;
        }

        string state = _states[shard.Shard.Value] == 0 ? "are blank" : "were restored from the same backup";
        node.Log.Info($"shard {shard.Shard}: all {membership.Voters.Count} members {state}; starting the cluster");
        shard.Raft.Bootstrap(membership, nowMicroseconds / 1000);
        loop.MembershipChanged();
    }
}
