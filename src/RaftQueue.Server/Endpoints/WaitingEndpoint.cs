using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/leases/waiting</c>: the workers whose lease requests are waiting for a job, on any node.</summary>
internal static class WaitingEndpoint
{
    /// <summary>
    /// How long to wait for another node to report its waiting workers. If it does not respond in time, its workers are omitted.
    /// </summary>
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(1);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/v1/leases/waiting", server.Handle(AccessPolicy.ReadActivity, WorkLane.Status, GetAsync));

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        // Unlike other recent activity, this comes from the peers, whose state may have tokens that this node has not applied.
        if (!context.Server.RequiresToken && !await context.Services.Access.TryAdmitAsync(context.Caller, AccessPolicy.Read))
            return Authentication.Unconfirmed;
        using var timeout = new CancellationTokenSource(PeerTimeout);
        SortedDictionary<string, SortedSet<string>> workers = await context.Services.Activity.ReadWaitingWorkersAsync(
            context.Caller,
            timeout.Token
        );
        JsonArray rows = workers.ToJsonArray(static worker => new JsonObject
        {
            ["worker"] = worker.Key.Length > 0 ? worker.Key : null,
            ["queues"] = worker.Value.ToJsonArray(static queue => queue),
        });
        return await context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["workers"] = rows });
    }
}
