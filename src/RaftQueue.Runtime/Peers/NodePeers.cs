using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>The two channels to other nodes: one for frames and one for checkpoint pages.</summary>
public sealed record NodePeers(IPeerNetwork Network, ITransferClient Transfers);
