namespace RaftQueue.Jobs;

/// <summary>An immutable snapshot of the access tokens, which any thread may read.</summary>
/// <param name="Tokens">The secrets, ordered by id.</param>
/// <param name="Salt">
/// A public value that differs between clusters and survives a restore. It is empty until the first entry has been applied.
/// </param>
public sealed record AccessTokenSet(IReadOnlyList<AccessToken> Tokens, string Salt)
{
    /// <summary>Returns the <see cref="AccessToken.ShareName"/> of a command's caller, or null if it has no valid one.</summary>
    public string? ShareNameOf(ReadOnlySpan<byte> command)
    {
        if (Tokens.Count == 0 || !CommandEnvelope.TryRead(command, out CommandEnvelope envelope) || envelope.Caller.IsEmpty)
            return null;
        ulong id = CommandCaller.TokenIdOf(envelope.Caller);
        for (int low = 0, high = Tokens.Count; low < high; )
        {
            int middle = (low + high) / 2;
            if (Tokens[middle].Id == id)
                return Tokens[middle].ShareName;
            (low, high) = Tokens[middle].Id < id ? (middle + 1, high) : (low, middle);
        }

        return null;
    }
}
