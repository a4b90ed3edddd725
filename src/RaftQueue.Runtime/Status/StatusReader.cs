using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>Assembles a node's status from the values that its loops last published.</summary>
internal static class StatusReader
{
    public static NodeStatus Read(NodeParts parts)
    {
        NodeShared node = parts.Shared;
        return new NodeStatus(
            node.Options.ClusterId,
            node.Self,
            node.Incarnation,
            [.. parts.Applies.Select(shard => Describe(parts, shard))],
            [.. parts.Loops]
        )
        {
            IsDiskFull = node.IsDiskFull,
            Warnings = parts.Replica.Configuration.Warnings,
            ClusterTimeOffsetMs = parts.Replica.Configuration.Clock.OffsetMs,
            ClusterVersion = parts.Applies.Min(static shard => shard.Link.Applied.ClusterVersion),
            MaxClusterVersion = node.Options.MaxClusterVersion,
        };
    }

    private static ShardStatus Describe(NodeParts parts, ShardApply shard)
    {
        ShardLink link = shard.Link;
        AppliedView applied = link.Applied;
        ShardView view = link.View;
        // The consensus view is refreshed only periodically and may be stale, so raise its indexes: applied entries are
        // committed, and committed entries are in the log.
        LogIndex committed = LogIndex.Max(view.CommitIndex, applied.Index);
        LogIndex last = LogIndex.Max(view.LastIndex, committed);
        var members = new List<MemberStatus>();
        if (view.Membership is { } membership)
        {
            foreach (MemberInfo member in membership.Voters)
                members.Add(Describe(parts, member, view, last, isVoter: true));
            foreach (MemberInfo member in membership.Learners)
                members.Add(Describe(parts, member, view, last, isVoter: false));
        }

        long nowMs = parts.Shared.Clock.WallUnixMs;
        return new ShardStatus(
            shard.Shard,
            view.Role switch
            {
                Role.Leader => "leader",
                Role.Candidate or Role.PreCandidate => "candidate",
                _ => "follower",
            },
            view.Term,
            view.Leader,
            committed,
            applied.Index,
            last,
            applied.Index,
            applied.StateHash,
            applied.Pages,
            link.Checkpoint,
            members,
            link.Transfer,
            link.Repair,
            view.IsStateUnconfirmed,
            view.IsLogIncomplete
        )
        {
            LeaderChanges = view.LeaderChanges,
            DeferredOutcomes = link.DeferredOutcomes,
            JobsRemovedEarly = link.JobsRemovedEarly,
            FailedJobsRemoved = link.FailedJobsRemoved,
            IdempotencyKeys = applied.IdempotencyKeys,
            TimerOverdueMs = nowMs - Math.Min(nowMs, applied.NextDueMs),
            ScheduleOverdueMs = nowMs - Math.Min(nowMs, applied.ScheduleOverdueSinceMs),
        };
    }

    private static MemberStatus Describe(NodeParts parts, MemberInfo member, ShardView view, LogIndex last, bool isVoter)
    {
        bool isSelf = member.Id == parts.Shared.Self;
        LogIndex match = isSelf ? last : LogIndex.Zero;
        long lagMs = 0;
        foreach (PeerProgress peer in view.Peers)
        {
            if (peer.Id != member.Id || isSelf)
                continue;
            match = peer.Match;
            if (peer.LastHeardMs >= 0)
                lagMs = Math.Max(0, (parts.Shared.Clock.MonotonicMicroseconds / 1000) - peer.LastHeardMs);
        }

        Handshake? peerHandshake = parts.Replica.Peers.HandshakeOf(member.Id);
        MemberOptions? moved = parts.Shared.Options.MovedMember(member.Id);
        // Nodes never call each other over HTTP, so they need not agree on this address, and a member can change its own.
        string? advertised = isSelf ? parts.Shared.Options.HttpAdvertised : peerHandshake?.HttpAddress;
        string http = string.IsNullOrEmpty(advertised) ? moved?.Http ?? member.HttpAddress : advertised;
        return new MemberStatus(member.Id, http, isVoter, match, lagMs, isSelf || peerHandshake is not null)
        {
            Peer = moved?.Peer ?? member.PeerAddress,
            IsDiskFull = isSelf ? parts.Shared.IsDiskFull : parts.Replica.Health.IsDiskFull(member.Id),
            Problem = isSelf ? HealthReports.OwnProblem(parts.Replica) : parts.Replica.Health.ProblemOf(member.Id),
            Version = isSelf ? Release.Version : peerHandshake?.ReleaseVersion,
            Reconnections = parts.Replica.Peers.ReconnectionsOf(member.Id),
            MaxClusterVersion = isSelf ? parts.Shared.Options.MaxClusterVersion : peerHandshake?.MaxClusterVersion,
        };
    }
}
