using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A member of a shard. Only the leader knows the match index and the lag.</summary>
public sealed record MemberStatus(NodeId Id, string Http, bool IsVoter, LogIndex MatchIndex, long LagMs, bool Reachable)
{
    /// <summary>The address at which the other nodes dial the member.</summary>
    public string Peer { get; init; } = "";

    /// <summary>Whether the member's disk is full. It stays ready, because it can still finish work.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Why the member is not ready, or <see cref="NodeProblem.None"/> if it is ready or not reachable.</summary>
    public NodeProblem Problem { get; init; }

    /// <summary>The release that the member runs, or null if it is not reachable.</summary>
    public string? Version { get; init; }

    /// <summary>How often the connection with the member was established again since this node started.</summary>
    public long Reconnections { get; init; }

    /// <summary>The newest cluster version that the member supports, or null if it is not reachable.</summary>
    public byte? MaxClusterVersion { get; init; }
}
