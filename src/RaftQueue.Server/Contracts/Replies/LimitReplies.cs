using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Writes named concurrency and rate limits as responses.</summary>
internal static class LimitReplies
{
    /// <summary>Writes one limit. Returns false if <paramref name="body"/> cannot be decoded.</summary>
    /// <param name="body">An encoded <see cref="LimitView"/> whose running count is already summed over all shards.</param>
    public static bool TryWrite(ReplyWriter reply, scoped ref MessagePackReader body)
    {
        if (!LimitView.TryRead(ref body, out LimitView view))
            return false;
        reply.BeginObject();
        reply.Member("name"u8, view.Name);
        if (view.Limit.Concurrency is { } concurrency)
            reply.Member("concurrency"u8, concurrency);
        if (view.Limit.Rate is { } rate)
        {
            reply.BeginObject("rate"u8);
            reply.Member("permits"u8, rate.Permits);
            reply.Member("perMs"u8, rate.PerMs);
            reply.Member("burst"u8, rate.Burst);
            reply.EndObject();
        }

        reply.Member("scope"u8, view.Limit.IsClusterWide ? "cluster" : "shard");
        if (!view.Name.EndsWith("*"u8))
            reply.Member("running"u8, view.Running);
        reply.EndObject();
        return true;
    }
}
