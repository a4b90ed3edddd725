using System.Security.Cryptography;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Creates, lists and revokes access tokens, which the first shard stores. Thread-safe.</summary>
public sealed class TokenService(Node node, AccessService access)
{
    private static ShardId Home => default;

    /// <summary>Generates a secret and adds it to the named token, which is created if it does not exist.</summary>
    public async Task<CreatedToken> CreateAsync(Caller caller, TokenDefinition definition)
    {
        caller.Require(Roles.Admin);
        string salt = access.Salt;
        if (salt.Length == 0)
            return new CreatedToken(CommandOutcome.NotApplied(Home, NotAppliedReason.CannotRespond), secret: "");
        string secret = TokenSecret.Generate();
        var token = new AccessToken
        {
            Name = definition.Name,
            Roles = definition.Roles,
            Queues = Encoding.ASCII.GetBytes(string.Join((char)QueuePatterns.Separator, definition.Queues)),
            ReadsPayloads = definition.ReadsPayloads,
            ExpiresAtMs = definition.ExpiresAtMs,
            BearerHash = SHA256.HashData(Encoding.ASCII.GetBytes(secret)),
            SessionHash = SHA256.HashData(TokenSecret.SessionProof(secret)),
            FaktoryHash = SHA256.HashData(TokenSecret.FaktoryProof(secret, salt)),
        };
        using var body = new PooledBuffer();
        CreateTokenCommand.Write(new MessagePackWriter(body), token);
        return new CreatedToken(
            await node.SubmitAsync(caller, Home, CommandType.CreateToken, body).ConfigureAwait(false),
            secret
        );
    }

    /// <summary>
    /// Deletes secrets of a token and informs the other shards. The outcome is unknown unless all of them have confirmed. They
    /// are informed even if nothing was deleted, so that repeating the call completes an interrupted revocation.
    /// </summary>
    public async Task<ResourceOutcome> DeleteAsync(Caller caller, byte[] name, SecretChoice choice)
    {
        caller.Require(Roles.Admin);
        using var body = new PooledBuffer(256);
        DeleteTokenCommand.Write(new MessagePackWriter(body), name, choice);
        CommandOutcome outcome = await node.SubmitAsync(caller, Home, CommandType.DeleteToken, body).ConfigureAwait(false);
        bool isComplete = outcome.Kind != OutcomeKind.Applied || await TryInformShardsAsync().ConfigureAwait(false);
        return new ResourceOutcome(isComplete ? outcome : CommandOutcome.Unknown(Home));
    }

    /// <summary>
    /// Reads all secrets, ordered by name and then from newest to oldest. The list is empty if the read failed.
    /// </summary>
    public async Task<(ReadOutcome Read, IReadOnlyList<TokenUsage> Secrets)> ListAsync(Caller caller, ReadConsistency consistency)
    {
        caller.Require(Roles.Admin);
        ReadOutcome read = await node.ReadAsync(Home, consistency, 0, static (store, _, into) =>
            {
                store.WriteAccessTokens(new MessagePackWriter(into));
                return true;
            })
            .ConfigureAwait(false);
        var secrets = new List<TokenUsage>();
        for (var reader = new MessagePackReader(read.Result.Span); !reader.IsAtEnd; )
        {
            AccessToken? token = AccessToken.Read(ref reader);
            Invariant.That(reader.TryReadInt64(out long usedAtMs) && token is not null, "a listed token can be read");
            usedAtMs = Math.Max(usedAtMs, access.LastUsedAtMs(token.Id));
            secrets.Add(new TokenUsage(token, usedAtMs == 0 ? null : usedAtMs));
        }

        return (
            read,
            [.. secrets.OrderBy(each => each.Token.Name, StringComparer.Ordinal).ThenByDescending(each => each.Token.Id)]
        );
    }

    private async Task<bool> TryInformShardsAsync()
    {
        if (node.Shards.Count == 1)
            return true;
        // The deletion's outcome came from this node's state, so a local read includes it.
        ReadOutcome read = await node.ReadAsync(Home, ReadConsistency.Stale, 0, static (store, _, into) =>
            {
                store.ValidTokens.Write(new MessagePackWriter(into));
                return true;
            })
            .ConfigureAwait(false);
        if (!read.Decided)
            return false;
        CommandOutcome[] outcomes = await Task.WhenAll(
                node.Shards.Skip(1).Select(shard => node.SubmitAsync(shard, CommandType.ValidTokens, read.Result.Span).AsTask())
            )
            .ConfigureAwait(false);
        return Array.TrueForAll(outcomes, static outcome => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok });
    }
}
