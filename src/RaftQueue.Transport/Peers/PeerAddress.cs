using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>The address of a member's peer port, as "host:port". It is resolved again for each dial.</summary>
public sealed record PeerAddress(NodeId Id, string Address);
