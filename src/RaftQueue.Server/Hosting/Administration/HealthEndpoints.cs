using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Administration;

/// <summary><c>/healthz/live</c> and <c>/healthz/ready</c>. Both respond without waiting.</summary>
internal static class HealthEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead(
            "/healthz/live",
            server.Handle(AccessPolicy.Public, WorkLane.Status, static context =>
                context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["status"] = "live" })
            )
        );
        routes.MapGetAndHead(
            "/healthz/ready",
            server.Handle(AccessPolicy.Public, WorkLane.Status, static context =>
                context.Server.IsReady
                    ? context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["status"] = "ready" })
                    : Task.FromResult<Problem?>(
                        context.Server.IsRemoved
                            ? Outcomes.NotApplied(NotAppliedReason.Removed)
                            : new Problem(ProblemCode.NoLeader, "This node is not ready to serve all requests.")
                    )
            )
        );
    }
}
