using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Access tokens and the audit log. See docs/internals/architecture.md#access-tokens.</summary>
public sealed partial class JobStore
{
    private readonly RecentKeys _recentKeys = new();

    /// <summary>The access tokens, which only the first shard has. Thread-safe.</summary>
    public AccessTokenSet AccessTokens => _state.Tokens.Published;

    /// <inheritdoc cref="Jobs.AccessTokens.Valid"/>
    public ValidTokensCommand ValidTokens => _state.Tokens.Valid;

    /// <inheritdoc cref="Jobs.AccessTokens.Write"/>
    public void WriteAccessTokens(in MessagePackWriter writer)
    {
        _pages.BeginStep();
        _state.Tokens.Write(writer);
    }

    /// <inheritdoc cref="AuditLog.Write"/>
    public void WriteAuditEntries(ulong beforeId, int limit, PooledBuffer into)
    {
        _pages.BeginStep();
        _state.Audit.Write(beforeId, limit, into);
    }

    /// <summary>Returns whether a command would be rejected with <see cref="ResultCode.Unauthorized"/>.</summary>
    public bool IsRevoked(scoped in CommandEnvelope envelope) =>
        !envelope.Caller.IsEmpty && CommandCaller.TryRead(envelope.Caller, out CommandCaller caller) && IsRevoked(caller.TokenId);

    /// <summary>
    /// Returns whether a token name may store another idempotency key, according to the entries that this node has applied.
    /// Thread-safe.
    /// </summary>
    public bool IsKeyWithinShare(AccessTokenSet tokens, string name, long nowMs) =>
        _recentKeys.Allows(tokens, name, Settings.MaxIdempotencyKeys, nowMs);

    private bool IsRevoked(ulong id) =>
        id != 0 && (Shard.Value == 0 ? !_state.Tokens.Contains(id) : _state.Revocations.Contains(id));

    /// <summary>Executes a client command with the permissions of its caller, if it has one.</summary>
    private ResultCode ExecuteAsCaller(CommandType type, ReadOnlySpan<byte> body)
    {
        if (!CommandEnvelope.TryRead(body, out CommandEnvelope envelope))
            return ResultCode.InvalidCommand;
        _entry.Output.HasRevocation |= type is CommandType.DeleteToken or CommandType.ValidTokens;
        if (envelope.Caller.IsEmpty)
            return ExecuteRequest(type, body, envelope);
        if (!CommandCaller.TryRead(envelope.Caller, out CommandCaller caller))
            return ResultCode.InvalidCommand;
        if (IsRevoked(caller.TokenId))
            return ResultCode.Unauthorized;
        _state.Caller.Begin(caller);
        ResultCode code = ExecuteRequest(type, body, envelope);
        _state.Caller.End();
        return code;
    }
}
