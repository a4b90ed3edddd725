namespace RaftQueue.Server.Contracts;

/// <summary>One validation error in a request.</summary>
/// <param name="Pointer">
/// A JSON pointer into the body. It is empty for the body itself and <c>?name</c> for a query parameter.
/// </param>
/// <param name="Detail">What is wrong or which values are allowed.</param>
/// <param name="JobId">The conflicting job, if any.</param>
public sealed record RequestError(string Pointer, string Detail, string? JobId = null);
