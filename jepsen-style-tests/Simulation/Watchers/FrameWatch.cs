using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>Observes a frame that a node sends. The payload is valid only during the call.</summary>
internal delegate void FrameWatch(NodeId from, Incarnation sender, FrameKind kind, bool urgent, ReadOnlySpan<byte> payload);
