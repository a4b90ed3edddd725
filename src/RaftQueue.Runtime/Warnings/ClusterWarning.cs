using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A misconfiguration that an operator must fix.</summary>
/// <param name="Code">The warning's name in the API.</param>
/// <param name="Node">The member that it concerns, or <see cref="NodeId.None"/> if it concerns several.</param>
public sealed record ClusterWarning(string Code, NodeId Node, string Message, string Advice);
