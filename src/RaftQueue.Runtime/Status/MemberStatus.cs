using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A member of a shard. Only the leader knows the match index and the lag.</summary>
public sealed record MemberStatus(NodeId Id, string Http, bool IsVoter, LogIndex MatchIndex, long LagMs, bool Reachable);
