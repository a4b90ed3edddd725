using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Net.Http.Headers;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /</c> and <c>/assets/…</c> serve the dashboard's embedded files unchanged.</summary>
internal static class DashboardEndpoints
{
    private const string Prefix = "Dashboard/"; // prefix of the resource names; see the project file

    /// <summary>Before the dashboard fails over, it loads the other node's icon to see whether the browser reaches it.</summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' *:*/assets/icon.svg; connect-src 'self'; "
        + "form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        foreach (
            string name in typeof(DashboardEndpoints)
                .Assembly.GetManifestResourceNames()
                .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        )
        {
            string file = name[Prefix.Length..];
            string address = file == "index.html" ? "/" : $"/assets/{file}";
            var content = new Lazy<(byte[] Bytes, EntityTagHeaderValue Tag)>(() => Read(name));
            routes.MapGetAndHead(
                address,
                server.Handle(AccessPolicy.Public, WorkLane.Status, context =>
                    SendAsync(context.Http, TypeOf(file), content.Value)
                )
            );
        }
    }

    /// <summary>
    /// Sends a file that the browser must revalidate on every use, so that files of different versions are never mixed.
    /// </summary>
    private static async Task<Problem?> SendAsync(HttpContext http, string type, (byte[] Bytes, EntityTagHeaderValue Tag) content)
    {
        http.Response.Headers.CacheControl = "no-cache";
        http.Response.Headers.ContentSecurityPolicy = Policy;
        http.Response.Headers.XContentTypeOptions = "nosniff";
        http.Response.Headers["Referrer-Policy"] = "no-referrer";
        Task write = TypedResults.Bytes(content.Bytes, type, entityTag: content.Tag).ExecuteAsync(http);
        await ReplySender.TryAwaitClientAsync(http, write, heldBytes: 0);
        return null;
    }

    private static (byte[] Bytes, EntityTagHeaderValue Tag) Read(string name)
    {
        byte[] bytes = EndpointExtensions.ReadResource(name);
        return (bytes, new EntityTagHeaderValue($"\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8))}\""));
    }

    private static string TypeOf(string file) =>
        Path.GetExtension(file) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".txt" => "text/plain; charset=utf-8",
            string other => throw new NotSupportedException($"No content type is known for {other}."),
        };
}
