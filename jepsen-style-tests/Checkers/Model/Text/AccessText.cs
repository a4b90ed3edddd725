using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>Decodes callers and the commands on access tokens for the reference model, and formats their state as text.</summary>
public static class AccessText
{
    public static string Of(AccessToken token, long lastUsedAtMs = 0) =>
        $"{token.Id} {token.Name} {token.Roles} {Encoding.ASCII.GetString(token.Queues.Span)} payloads:{token.ReadsPayloads} "
        + $"{token.CreatedAtMs}-{token.ExpiresAtMs} used {lastUsedAtMs} "
        + Convert.ToHexString([.. token.BearerHash.Span, .. token.SessionHash.Span, .. token.FaktoryHash.Span]);

    /// <summary>Returns the store's secrets in the order of their creation.</summary>
    public static List<string> TokensOf(JobStore store)
    {
        using var buffer = new PooledBuffer();
        store.WriteAccessTokens(new MessagePackWriter(buffer));
        var tokens = new List<string>();
        for (var reader = new MessagePackReader(buffer.WrittenSpan); !reader.IsAtEnd; )
        {
            AccessToken? token = AccessToken.Read(ref reader);
            Require.Readable(reader.TryReadInt64(out long lastUsedAtMs) && token is not null);
            tokens.Add(Of(token!, lastUsedAtMs));
        }

        return tokens;
    }

    /// <summary>Returns the store's audit entries, newest first.</summary>
    public static List<AuditEntry> AuditOf(JobStore store, ulong beforeId = ulong.MaxValue, int limit = int.MaxValue)
    {
        using var buffer = new PooledBuffer();
        store.WriteAuditEntries(beforeId, limit, buffer);
        var entries = new List<AuditEntry>();
        for (var reader = new MessagePackReader(buffer.WrittenSpan); !reader.IsAtEnd; )
        {
            AuditEntry? entry = AuditEntry.Read(ref reader);
            Require.Readable(entry is not null);
            entries.Add(entry!);
        }

        return entries;
    }

    /// <summary>Returns the caller of a client command, or null if it has none.</summary>
    internal static PlainCaller? CallerOf(CommandType type, ReadOnlySpan<byte> body)
    {
        if (ShardGroundTruth.IsInternalCommand(type))
            return null;
        Require.Readable(CommandEnvelope.TryRead(body, out CommandEnvelope envelope));
        if (envelope.Caller.IsEmpty)
            return null;
        Require.Readable(CommandCaller.TryRead(envelope.Caller, out CommandCaller caller));
        return new PlainCaller(caller.TokenId, Encoding.ASCII.GetString(caller.Queues), caller.Owner, caller.KeepsHeaders);
    }

    /// <summary>Applies a command and returns the model's response, or null if it is not about tokens or the audit log.</summary>
    internal static string? Run(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        switch (type)
        {
            case CommandType.CreateToken:
                Require.Readable(CreateTokenCommand.TryRead(body, out AccessToken? token));
                return model.CreateToken(token!);
            case CommandType.DeleteToken:
                Require.Readable(DeleteTokenCommand.TryRead(body, out DeleteTokenCommand deletion));
                return model.DeleteToken(Encoding.ASCII.GetString(deletion.Name), deletion.Choice);
            case CommandType.TokenUsed:
                Require.Readable(TokenUsedCommand.TryRead(body, out ulong id));
                return model.TokenUsed(id);
            case CommandType.ValidTokens:
                var valid = ValidTokensCommand.Read(body);
                Require.Readable(valid is not null);
                return model.ValidTokens(valid!);
            case CommandType.Audit:
                Require.Readable(AuditCommand.TryRead(body, out AuditEntry? entry));
                return model.Audit(entry!);
            default:
                return null;
        }
    }
}
