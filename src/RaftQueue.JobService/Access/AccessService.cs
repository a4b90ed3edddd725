using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Identifies callers by their access tokens and admits their requests. Lookups use this node's state, so a caller that finds no
/// token should <see cref="TryCatchUpAsync"/> and try again before it rejects the client. Thread-safe.
/// </summary>
public sealed class AccessService(Node node)
{
    /// <summary>How often a node at most reports that a token is in use.</summary>
    private const long ReportIntervalMs = 60_000;

    private volatile TokenDirectory? _directory;
    private volatile bool _hasCaughtUp;

    /// <summary>Whether this node's state has an access token, even an expired one, and so rejects anonymous clients.</summary>
    public bool HasTokens => node.AccessTokens.Tokens.Count > 0;

    /// <inheritdoc cref="AccessTokenSet.Salt"/>
    public string Salt => node.AccessTokens.Salt;

    public AnonymousWaits AnonymousWaits { get; } = new();

    private TokenDirectory Directory
    {
        get
        {
            (AccessTokenSet tokens, TokenDirectory? directory) = (node.AccessTokens, _directory);
            return ReferenceEquals(directory?.Source, tokens) ? directory : _directory = new TokenDirectory(tokens, directory);
        }
    }

    /// <summary>Returns the caller that has this secret, or null if the secret is unknown or has expired.</summary>
    public Caller? FindBySecret(ReadOnlySpan<char> secret)
    {
        if (!TokenSecret.IsWellFormed(secret))
            return null;
        Span<byte> bytes = stackalloc byte[TokenSecret.Length];
        Encoding.ASCII.GetBytes(secret, bytes);
        return Unexpired(Directory.Find(bytes, static token => token.BearerHash));
    }

    /// <summary>Like <see cref="FindBySecret"/>, for a <see cref="TokenSecret.SessionProof"/>.</summary>
    public Caller? FindBySession(ReadOnlySpan<byte> proof) => Unexpired(Directory.Find(proof, static token => token.SessionHash));

    /// <summary>Like <see cref="FindBySecret"/>, for a <see cref="TokenSecret.FaktoryProof"/>.</summary>
    public Caller? FindByFaktory(ReadOnlySpan<byte> proof) => Unexpired(Directory.Find(proof, static token => token.FaktoryHash));

    /// <summary>
    /// Returns whether the caller's token has neither expired nor been revoked, or whether an anonymous caller needs none, as far
    /// as this node knows.
    /// </summary>
    public bool IsValid(Caller caller) =>
        caller.Token is { } token ? Unexpired(Directory.Find(token.Id)) is not null : !(caller.IsAnonymous && HasTokens);

    /// <exception cref="AccessDeniedException">The caller is anonymous, and this node's state has an access token.</exception>
    public void RejectIfTokenIsMissing(Caller caller)
    {
        if (caller.IsAnonymous && HasTokens)
            throw AccessDeniedException.MissingAdminToken();
    }

    /// <summary>
    /// Waits until this node knows of every token change that has completed. Returns false if there is no leader.
    /// </summary>
    public async ValueTask<bool> TryCatchUpAsync() =>
        (await node.ReadAsync(default, ReadConsistency.Linearizable, 0, static (_, _, _) => true).ConfigureAwait(false)).Decided;

    /// <summary>
    /// Like <see cref="TryCatchUpAsync"/>, until that has succeeded once. Before then, <see cref="HasTokens"/> may be false only
    /// because the node is empty or has not replayed its log.
    /// </summary>
    public async ValueTask<bool> TryCatchUpOnceAsync()
    {
        if (!_hasCaughtUp && await TryCatchUpAsync().ConfigureAwait(false))
            _hasCaughtUp = true;
        return _hasCaughtUp;
    }

    /// <summary>
    /// Checks a request against its policy, and records the use of its token. Returns false if the policy requires a leader to
    /// confirm the token, or that none is needed, and there is no leader.
    /// </summary>
    /// <exception cref="AccessDeniedException">The token is missing, is no longer valid or lacks the role.</exception>
    public async ValueTask<bool> TryAdmitAsync(Caller caller, AccessPolicy policy)
    {
        if (caller.IsAnonymous && policy.Roles != Roles.None && !await TryAdmitAnonymousAsync(policy.Check).ConfigureAwait(false))
            return false;
        if (caller.IsUnchecked)
            return true;
        bool asksLeader =
            policy.Check == RevocationCheck.Leader || (policy.Check == RevocationCheck.LeaderIfAvailable && node.IsReady);
        if (
            caller.Token is not null
            && asksLeader
            && !await TryCatchUpAsync().ConfigureAwait(false)
            && policy.Check == RevocationCheck.Leader
        )
            return false;
        if (!IsValid(caller))
            throw AccessDeniedException.Revoked();
        if (caller.Token is { Id: var id })
            RecordUse(caller.User is null ? caller : Directory.Find(id) ?? caller, id);
        if (policy.Roles != Roles.None)
            caller.Require(policy.Roles);
        return true;
    }

    /// <summary>Returns when this node last saw a secret, in Unix ms, or 0.</summary>
    internal long LastUsedAtMs(ulong id) => Directory.Find(id)?.LastUsedAtMs ?? 0;

    /// <summary>The state machine accepts every command without a caller, so only this check keeps out anonymous ones.</summary>
    private async ValueTask<bool> TryAdmitAnonymousAsync(RevocationCheck check)
    {
        bool needsLeader = check is RevocationCheck.Leader or RevocationCheck.Command;
        bool asksLeader = !_hasCaughtUp && (needsLeader || (check == RevocationCheck.LeaderIfAvailable && node.IsReady));
        if (asksLeader && !await TryCatchUpOnceAsync().ConfigureAwait(false) && needsLeader)
            return false;
        RejectIfTokenIsMissing(Caller.Anonymous);
        return true;
    }

    private Caller? Unexpired(Caller? caller) =>
        caller?.Token!.ExpiresAtMs is { } expiresAtMs && expiresAtMs <= node.Clock.WallUnixMs ? null : caller;

    /// <summary>Concurrent requests may report a use twice, which is harmless.</summary>
    private void RecordUse(Caller caller, ulong id)
    {
        long nowMs = node.Clock.WallUnixMs;
        caller.LastUsedAtMs = nowMs;
        if (Math.Abs(nowMs - caller.ReportedAtMs) < ReportIntervalMs)
            return;
        caller.ReportedAtMs = nowMs;
        _ = ReportUseAsync(caller, id);
    }

    private async Task ReportUseAsync(Caller caller, ulong id)
    {
        using var body = new PooledBuffer(256);
        TokenUsedCommand.Write(new MessagePackWriter(body), id);
        CommandOutcome outcome = await node.SubmitAsync(default(ShardId), CommandType.TokenUsed, body).ConfigureAwait(false);
        // After a failure, let a request try again soon, but not every request while the disk is full.
        if (outcome.Kind != OutcomeKind.Applied)
            caller.ReportedAtMs = node.Clock.WallUnixMs - ReportIntervalMs + 1_000;
    }
}
