using System.Text;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Contracts;

/// <summary>Describes access tokens in responses. The stored hashes are never included.</summary>
internal static class TokenReplies
{
    /// <summary>Describes a token by its newest secret, which comes first, and by its older one if it has two.</summary>
    public static JsonObject Of(IReadOnlyList<TokenUsage> secrets)
    {
        JsonObject token = AddSecret(new JsonObject { ["name"] = secrets[0].Token.Name }, secrets[0]);
        token["older"] = secrets.Count > 1 ? AddSecret([], secrets[1]) : null;
        return token;
    }

    public static void AddPermissions(JsonObject to, Roles roles, ReadOnlySpan<byte> queues, bool readsPayloads)
    {
        to["roles"] = RoleNames.Of(roles).ToJsonArray(static role => role);
        to["queues"] = Encoding.ASCII.GetString(queues).Split((char)QueuePatterns.Separator).ToJsonArray(static queue => queue);
        to["payloads"] = readsPayloads;
    }

    private static JsonObject AddSecret(JsonObject to, TokenUsage secret)
    {
        AccessToken token = secret.Token;
        AddPermissions(to, token.Roles, token.Queues.Span, token.ReadsPayloads);
        to["createdAt"] = JsonReply.Time(token.CreatedAtMs);
        to["expiresAt"] = token.ExpiresAtMs is { } expiresAt ? JsonReply.Time(expiresAt) : null;
        to["lastUsedAt"] = secret.LastUsedAtMs is { } usedAt ? JsonReply.Time(usedAt) : null;
        return to;
    }
}
