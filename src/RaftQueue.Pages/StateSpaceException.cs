namespace RaftQueue.Pages;

/// <summary>
/// Thrown if neither memory nor disk space is left for the state. The process must exit, and can restart once space is available.
/// </summary>
public sealed class StateSpaceException(string message) : Exception(message);
