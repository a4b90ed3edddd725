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
        routes.MapGetAndHead("/healthz/live", Handle(GetLivenessAsync));
        routes.MapGetAndHead("/healthz/ready", Handle(GetReadinessAsync));

        RequestDelegate Handle(Func<RequestContext, Task<Problem?>> handler) =>
            server.Handle(AccessPolicy.Public, WorkLane.Status, handler);
    }

    private static Task<Problem?> GetLivenessAsync(RequestContext context) =>
        context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["status"] = "live" });

    private static async Task<Problem?> GetReadinessAsync(RequestContext context)
    {
        ServerContext server = context.Server;
        NodeProblem problem = server.NodeProblem;
        if (problem == NodeProblem.None)
            return await context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["status"] = "ready" });
        return server.IsRemoved
            ? Outcomes.NotApplied(NotAppliedReason.Removed)
            : new Problem(ProblemCode.NoLeader, $"Node {server.Options.NodeId} reports {problem.Name()}: {problem.Describe()}.");
    }
}
