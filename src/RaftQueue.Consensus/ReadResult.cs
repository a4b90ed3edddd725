using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The result of <c>RaftNode.RequestRead</c>. If it is granted, the read may be served once the state is applied through
/// <see cref="Index"/>. Otherwise this node could not prove that it is the leader.
/// </summary>
public readonly record struct ReadResult(ulong Context, bool Granted, LogIndex Index);
