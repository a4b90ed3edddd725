using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A configured cluster member, with its peer address and its HTTP address.</summary>
public sealed record MemberOptions(NodeId Id, string Peer, string Http);
