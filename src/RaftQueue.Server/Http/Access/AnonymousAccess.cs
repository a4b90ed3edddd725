using RaftQueue.JobService;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Http;

/// <summary>
/// Finds out whether a node without an AdminToken may serve anonymous clients. If not, logs it and ends their waits.
/// </summary>
internal static class AnonymousAccess
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static async Task WatchAsync(ServerContext server)
    {
        (AccessService access, CancellationToken stopping) = (server.Services.Access, server.Stopping);
        bool hadTokens = false;
        while (!stopping.IsCancellationRequested)
        {
            // The first request may arrive only during an outage of the first shard, which must not affect the other shards.
            if (server.IsReady)
                await access.TryCatchUpOnceAsync();
            bool hasTokens = access.HasTokens;
            if (hasTokens)
                access.AnonymousWaits.End();
            if (hasTokens && !hadTokens)
                ServerLog.AnonymousAccessEnded(server.Logger);
            else if (hadTokens && !hasTokens)
                ServerLog.AnonymousAccessResumed(server.Logger);
            hadTokens = hasTokens;
            await Task.Delay(Interval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
