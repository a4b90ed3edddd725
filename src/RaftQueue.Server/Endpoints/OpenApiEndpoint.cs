using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /openapi/v1.json</c>: the embedded OpenAPI description of this API.</summary>
internal static class OpenApiEndpoint
{
    private const string ResourceName = "RaftQueue.Server.OpenApi.v1.json";
    private static readonly Lazy<byte[]> Document = new(() => EndpointExtensions.ReadResource(ResourceName));

    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/openapi/v1.json", server.Handle(AccessPolicy.Public, WorkLane.Status, static async context =>
            {
                await ReplySender.SendAsync(
                    context.Http.Response,
                    StatusCodes.Status200OK,
                    MediaTypes.Json,
                    Document.Value,
                    isStatic: true
                );
                return null;
            }));
}
