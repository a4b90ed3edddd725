namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Creates a token and returns its secret. If the name exists, the token gets a second secret with the given permissions,
    /// and its first secret stays valid until it is revoked.
    /// </summary>
    /// <remarks>
    /// The request is not retried after an unknown outcome, because that could create another secret. In that case, check with
    /// <see cref="GetTokensAsync"/> whether a secret was created, and revoke it before you try again.
    /// </remarks>
    /// <exception cref="RaftQueueException">
    /// The token already has two secrets or the nodes have no <c>AdminToken</c> (<c>wrong_state</c>).
    /// </exception>
    public Task<CreatedToken> CreateTokenAsync(NewToken token, CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            Post("v1/tokens", token, ClientJson.Relaxed.NewToken, key: null) with
            {
                IsRepeatable = false,
            },
            ClientJson.Default.CreatedToken,
            cancellationToken
        );

    /// <summary>Returns all tokens, ordered by name, without their secrets.</summary>
    public async Task<IReadOnlyList<TokenInfo>> GetTokensAsync(CancellationToken cancellationToken = default) =>
        await PagesAsync("v1/tokens?limit=1000", cancellationToken)
            .SelectMany(page => page.Tokens!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>
    /// Revokes all secrets of a token. When the call completes, every node rejects them. Returns false if the token does not
    /// exist.
    /// </summary>
    public Task<bool> DeleteTokenAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync(TokenPath(name), "not_found", cancellationToken);

    /// <summary>
    /// Revokes the older of a token's two secrets, which completes a rotation. Returns false if the token does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">The token has only one secret (<c>wrong_state</c>).</exception>
    public Task<bool> DeleteOlderSecretAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteSecretAsync(TokenPath(name) + "?older=true", cancellationToken);

    /// <summary>
    /// Revokes the newer of a token's two secrets, which aborts a rotation. Returns false if the token does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">The token has only one secret (<c>wrong_state</c>).</exception>
    public Task<bool> DeleteNewerSecretAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteSecretAsync(TokenPath(name) + "?newer=true", cancellationToken);

    /// <summary>Lists the audit log, newest entry first. The cluster keeps the last 10,000 entries.</summary>
    public IAsyncEnumerable<AuditEntry> ListAuditAsync(CancellationToken cancellationToken = default) =>
        PagesAsync("v1/audit?limit=1000", cancellationToken).SelectMany(page => page.Entries!);

    /// <summary>Returns the permissions of this client's token. Requires no role.</summary>
    internal Task<SessionInfo> GetSessionAsync(CancellationToken cancellationToken) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "v1/session"), ClientJson.Default.SessionInfo, cancellationToken);

    private static string TokenPath(string name) => "v1/tokens/" + Uri.EscapeDataString(name);

    private async Task<bool> DeleteSecretAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return await DeleteAsync(path, "not_found", cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception is { Code: "wrong_state", IsOutcomeUnknown: true })
        {
            // Only one secret is left, so assume that the earlier attempt with the unknown outcome revoked the other.
            return true;
        }
    }
}
