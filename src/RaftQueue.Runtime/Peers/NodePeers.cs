using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// The two channels to other nodes: one for Raft and other messages, and one for transferring checkpoint pages.
/// </summary>
public sealed record NodePeers(IPeerNetwork Network, ITransferClient Transfers);
