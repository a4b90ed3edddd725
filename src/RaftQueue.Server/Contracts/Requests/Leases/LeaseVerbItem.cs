namespace RaftQueue.Server.Contracts;

/// <summary>One token of a request, in request order.</summary>
/// <param name="Start">The offset of the token's text in <see cref="LeaseVerbRequest.Texts"/>.</param>
/// <param name="Length">The length of the text in bytes.</param>
/// <param name="Rejection">The validation error for this item, or null if it was submitted.</param>
public readonly record struct LeaseVerbItem(int Start, int Length, Problem? Rejection);
