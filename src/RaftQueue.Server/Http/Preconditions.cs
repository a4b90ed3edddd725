using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Net.Http.Headers;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>
/// Endpoint metadata that names the conditional headers that a route evaluates. A write with any other is rejected, because its
/// client relies on a condition that would be ignored.
/// </summary>
internal sealed class Preconditions(params string[] evaluated)
{
    private static readonly string[] Headers = [HeaderNames.IfMatch, HeaderNames.IfNoneMatch, HeaderNames.IfUnmodifiedSince];

    private readonly string[] _evaluated = evaluated;

    public static Preconditions IfMatch { get; } = new(HeaderNames.IfMatch);

    public static Preconditions IfMatchOrNoneMatch { get; } = new(HeaderNames.IfMatch, HeaderNames.IfNoneMatch);

    /// <summary>Returns null unless the request is a write with a condition that its route does not evaluate.</summary>
    public static Problem? RejectUnsupported(HttpContext http)
    {
        HttpRequest request = http.Request;
        if (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
            return null;
        foreach (string header in Headers)
        {
            if (
                request.Headers.ContainsKey(header)
                && http.GetEndpoint() is RouteEndpoint route
                && route.Metadata.GetMetadata<Preconditions>()?._evaluated.Contains(header) != true
            )
                return Problem.Invalid($"{request.Method} {route.RoutePattern.RawText} does not support {header}.");
        }

        return null;
    }
}
