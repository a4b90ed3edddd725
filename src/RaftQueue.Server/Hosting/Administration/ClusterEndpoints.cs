using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Administration;

/// <summary>
/// <c>GET /v1/cluster</c>: the local view of the node that receives the request. It does not wait for a leader.
/// </summary>
internal static class ClusterEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/v1/cluster", server.Handle(AccessPolicy.ReadLocal, WorkLane.Status, GetAsync));

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        long? hashAt = query.Integer("hashAt", 0, long.MaxValue);
        query.Consistency();
        if (query.End() is { } error)
            return error;
        NodeStatus status = context.Server.Node.Status();
        var hashes = new Dictionary<ushort, (LogIndex Index, ulong Hash)?>();
        foreach (ShardStatus shard in status.Shards)
        {
            hashes[shard.Id.Value] =
                hashAt is not { } index ? (shard.HashIndex, shard.StateHash)
                : await context.Server.Node.StateHashAtAsync(shard.Id, new LogIndex(index)) is { } hash
                    ? (new LogIndex(index), hash)
                : null;
        }

        ServerOptions options = context.Server.Options;
        string durability = options.QuorumMemory ? "quorum-memory" : "quorum-fsync";
        JsonObject cluster = Describe(status, hashes, durability, options.PeerTls?.Tls.ExpiresAt);
        if (options.IsEmbedded)
            cluster["embeddedDirectory"] = options.DataDirectory;
        cluster["capacity"] = context.Server.Capacity().ToJsonArray(Describe);
        return await context.WriteAsync(StatusCodes.Status200OK, cluster);
    }

    private static JsonObject Describe(BoundUsage usage) =>
        new()
        {
            ["bound"] = usage.Bound.Name,
            ["shard"] = (int?)usage.Shard?.Value,
            ["used"] = usage.Used,
            ["limit"] = usage.Limit,
            ["reached"] = usage.IsReached,
            ["advice"] = usage.IsReached || usage.IsNearLimit ? usage.Bound.Advice : null,
        };

    private static JsonObject Describe(ClusterWarning warning) =>
        new()
        {
            ["code"] = warning.Code,
            ["node"] = OrNull(warning.Node),
            ["message"] = warning.Message,
            ["advice"] = warning.Advice,
        };

    internal static JsonObject Describe(
        NodeStatus status,
        Dictionary<ushort, (LogIndex Index, ulong Hash)?> hashes,
        string durability,
        DateTimeOffset? certificateExpiresAt = null
    ) =>
        new JsonObject
        {
            ["clusterId"] = status.ClusterId,
            ["nodeId"] = status.NodeId.Value,
            ["version"] = Release.Version,
            ["clusterVersion"] = status.ClusterVersion == ClusterVersions.None ? null : (int?)status.ClusterVersion,
            ["durability"] = durability,
            ["peerCertificateExpiresAt"] = certificateExpiresAt is { } expiresAt
                ? JsonReply.Time(expiresAt.ToUnixTimeMilliseconds())
                : null,
            ["diskFull"] = status.IsDiskFull,
            ["warnings"] = status.Warnings.Count == 0 ? null : status.Warnings.ToJsonArray(Describe),
            ["shards"] = status.Shards.ToJsonArray(shard => Describe(shard, hashes[shard.Id.Value])),
            ["loops"] = status.Loops.ToJsonArray(static loop => new JsonObject
            {
                ["name"] = loop.Name,
                ["longestTurnUs"] = loop.LongestTurnMicroseconds,
            }),
        };

    private static JsonObject Describe(ShardStatus shard, (LogIndex Index, ulong Hash)? hash) =>
        new JsonObject
        {
            ["id"] = shard.Id.Value,
            ["role"] = shard.Role,
            ["term"] = shard.Term.Value,
            ["leader"] = OrNull(shard.Leader),
            ["commitIndex"] = shard.CommitIndex.Value,
            ["appliedIndex"] = shard.AppliedIndex.Value,
            ["lastIndex"] = shard.LastIndex.Value,
            ["stateHash"] = hash is { } known
                ? new JsonObject
                {
                    ["index"] = known.Index.Value,
                    ["hash"] = known.Hash.ToString("x16", CultureInfo.InvariantCulture),
                }
                : null,
            ["pages"] = Describe(shard.Pages, shard.Checkpoint),
            ["idempotencyKeys"] = shard.IdempotencyKeys.Count,
            ["maxIdempotencyKeys"] = shard.IdempotencyKeys.Max,
            ["members"] = shard.Members.ToJsonArray(static member => new JsonObject
            {
                ["id"] = member.Id.Value,
                ["http"] = member.Http,
                ["peer"] = member.Peer,
                ["role"] = member.IsVoter ? "voter" : "learner",
                ["matchIndex"] = member.MatchIndex.Value,
                ["lagMs"] = member.LagMs,
                ["reachable"] = member.Reachable,
                ["problem"] = member.Problem == NodeProblem.None ? null : member.Problem.Name(),
                ["diskFull"] = member.IsDiskFull ? true : (bool?)null,
                ["version"] = member.Version,
                ["maxClusterVersion"] = (int?)member.MaxClusterVersion,
            }),
            ["transfer"] = shard.Transfer is not { } transfer
                ? null
                : new JsonObject
                {
                    ["index"] = transfer.Index.Value,
                    ["phase"] = transfer.Phase,
                    ["from"] = OrNull(transfer.From),
                    ["pagesDone"] = transfer.PagesDone,
                    ["pagesNeeded"] = transfer.PagesNeeded,
                    ["bytes"] = transfer.Bytes,
                },
            ["repair"] = shard.Repair is not { } repair
                ? null
                : new JsonObject
                {
                    ["phase"] = repair.Phase,
                    ["from"] = OrNull(repair.From),
                    ["pagesDone"] = repair.PagesDone,
                    ["pagesNeeded"] = repair.PagesNeeded,
                    ["bytes"] = repair.Bytes,
                },
            ["inDoubt"] = shard.IsStateUnconfirmed ? true : (bool?)null,
            ["logIncomplete"] = shard.IsLogIncomplete ? true : (bool?)null,
        };

    private static JsonObject Describe(PageCounters pages, CheckpointStatus checkpoint) =>
        new JsonObject
        {
            ["allocated"] = pages.AllocatedPages,
            ["resident"] = pages.ResidentPages,
            ["changed"] = pages.DirtyPages,
            ["coldReads"] = pages.ColdReads,
            ["evictions"] = pages.Evictions,
            ["evictionWrites"] = pages.EvictionWrites,
            ["evictionWaits"] = pages.EvictionWaits,
            ["longestEvictionUs"] = pages.LongestEvictionMicroseconds,
            ["longestPauseUs"] = checkpoint.LongestPauseMicroseconds,
            ["fetchedBytes"] = checkpoint.FetchedBytes,
            ["repairedPages"] = checkpoint.RepairedPages,
            ["checkpoint"] =
                checkpoint.Index == LogIndex.Zero
                    ? null
                    : new JsonObject
                    {
                        ["index"] = checkpoint.Index.Value,
                        ["durationMs"] = checkpoint.Microseconds / 1000,
                        ["bytes"] = checkpoint.Bytes,
                        ["fileBytes"] = checkpoint.FileBytes,
                    },
        };

    private static int? OrNull(NodeId node) => node.IsNone ? null : node.Value;
}
