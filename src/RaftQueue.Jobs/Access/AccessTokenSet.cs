namespace RaftQueue.Jobs;

/// <summary>An immutable snapshot of the access tokens, which any thread may read.</summary>
/// <param name="Tokens">The secrets, ordered by id.</param>
/// <param name="Salt">
/// A public value that differs between clusters and survives a restore. It is empty until the first entry has been applied.
/// </param>
public sealed record AccessTokenSet(IReadOnlyList<AccessToken> Tokens, string Salt);
