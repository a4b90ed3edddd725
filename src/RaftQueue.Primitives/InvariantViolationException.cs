namespace RaftQueue.Primitives;

/// <summary>Thrown when an internal invariant is violated. It is not recoverable: the node reports it and stops.</summary>
public sealed class InvariantViolationException(string message, Exception? innerException = null)
    : Exception(message, innerException);
