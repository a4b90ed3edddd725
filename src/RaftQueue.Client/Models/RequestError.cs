namespace RaftQueue.Client.Models;

/// <summary>A validation error in a request.</summary>
/// <param name="Pointer">A JSON pointer to the invalid value.</param>
/// <param name="Detail">A description of the error.</param>
public sealed record RequestError(string Pointer, string Detail);
