namespace RaftQueue.Runtime;

/// <summary>Thrown when the node cannot start as configured. The message is a single line for the operator.</summary>
public sealed class NodeStartException(string message, Exception? innerException = null) : Exception(message, innerException);
