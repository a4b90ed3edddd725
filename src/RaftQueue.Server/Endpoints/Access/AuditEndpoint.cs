using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/audit</c>: privileged and denied requests, newest first.</summary>
internal static class AuditEndpoint
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/v1/audit", server.Handle(AccessPolicy.Read, WorkLane.NewWork, ListAsync));

    private static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        long beforeId = query.Integer("cursor", 1, long.MaxValue) ?? long.MaxValue;
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        (ReadOutcome read, IReadOnlyList<AuditEntry> entries) = await context.Services.Audit.ListAsync(
            context.Caller,
            (ulong)beforeId,
            limit + 1,
            consistency
        );
        return context.MarkRead(read)
            ?? await context.WriteAsync(
                StatusCodes.Status200OK,
                new JsonObject
                {
                    ["entries"] = entries.Take(limit).ToJsonArray(Describe),
                    ["next"] = entries.Count > limit ? IdOf(entries[limit - 1]) : null,
                }
            );
    }

    private static JsonObject Describe(AuditEntry entry) =>
        new()
        {
            ["id"] = IdOf(entry),
            ["at"] = JsonReply.Time(entry.AtMs),
            ["token"] = entry.Token.Length > 0 ? entry.Token : null,
            ["role"] = RoleNames.Of(entry.Role).SingleOrDefault(),
            ["address"] = AuditService.OriginOf(entry).Address,
            ["user"] = AuditService.OriginOf(entry).User,
            ["protocol"] = entry.Protocol,
            ["action"] = entry.Action,
            ["detail"] = entry.Detail.Length > 0 ? entry.Detail : null,
            ["outcome"] = entry.Outcome,
            ["count"] = entry.Count > 1 ? entry.Count : null,
        };

    private static string IdOf(AuditEntry entry) => entry.Id.ToString(CultureInfo.InvariantCulture);
}
