namespace RaftQueue.Server.Contracts;

/// <summary>
/// Thrown by the parser if a body is not valid JSON or MessagePack. The code that started parsing converts it to
/// <c>invalid_request</c>. Nothing has been applied.
/// </summary>
internal sealed class MalformedBodyException(string message) : Exception(message);
