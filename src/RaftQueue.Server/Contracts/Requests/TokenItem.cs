namespace RaftQueue.Server.Contracts;

/// <summary>One token of a request, in request order.</summary>
/// <param name="Start">The offset of the token's text in <see cref="TokensRequest.Texts"/>.</param>
/// <param name="Length">The length of the text in bytes.</param>
/// <param name="Refusal">The validation error for this item, or null if it was submitted.</param>
public readonly record struct TokenItem(int Start, int Length, Problem? Refusal);
