using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// Routes that the API defines but this version does not implement. They respond with <c>not_implemented</c> instead of
/// <c>not_found</c>.
/// </summary>
internal static class NotImplementedEndpoints
{
    private static readonly string[] Addresses = ["GET /v1/tokens", "POST /v1/tokens", "DELETE /v1/tokens/{name}"];

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        foreach (string address in Addresses)
        {
            string[] parts = address.Split(' ');
            RequestDelegate handler = server.Handle(WorkLane.Status, _ =>
                Task.FromResult<Problem?>(Problem.NotImplemented(address))
            );
            if (HttpMethods.IsGet(parts[0]))
                routes.MapGetAndHead(parts[1], handler);
            else
                routes.MapMethods(parts[1], [parts[0]], handler);
        }
    }
}
