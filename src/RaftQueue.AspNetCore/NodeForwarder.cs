using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.AspNetCore;

/// <summary>
/// Sends a request through the client's connections, which have its token and certificate authorities. Only the listed headers
/// pass in either direction. The forwarder stays with one node until that fails, because each node has its own statistics.
/// </summary>
internal sealed partial class NodeForwarder(string? clientName)
{
    private const int MaxBodyBytes = 12 << 20;

    /// <summary>This is shorter than the dashboard's own timeout, so that its next request goes to another node.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(9);

    private static readonly string[] RequestHeaders = ["Accept-Encoding", "Idempotency-Key", "If-Match", "If-None-Match"];
    private static readonly string[] ResponseHeaders = ["Content-Security-Policy", "ETag", "Referrer-Policy", "Retry-After"];

    private int _current;

    public async Task ForwardAsync(HttpContext http, string path, string? actAs)
    {
        ApiClient api = ClientRegistry.Resolve(http.RequestServices, clientName).Api;
        bool isRead = HttpMethods.IsGet(http.Request.Method);
        byte[] body = isRead ? [] : await ReadBodyAsync(http).ConfigureAwait(false);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        timeout.CancelAfter(Timeout);
        for (int node = _current, left = api.Servers.Count - 1; ; left--, node = (node + 1) % api.Servers.Count)
        {
            using HttpRequestMessage request = CreateRequest(http.Request, api.Servers[node], path, body);
            if (actAs is not null)
                request.Headers.Add("RaftQueue-Act-As", actAs);
            try
            {
                using HttpResponseMessage response = await api.Http.SendAsync(request, timeout.Token).ConfigureAwait(false);
                if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
                    _current = (node + 1) % api.Servers.Count;
                await RespondAsync(http, response, DashboardRoutes.IsApi(path)).ConfigureAwait(false);
                return;
            }
            catch (Exception failure)
                when (failure is HttpRequestException or OperationCanceledException
                    && !http.RequestAborted.IsCancellationRequested
                )
            {
                _current = (node + 1) % api.Servers.Count;
                LogNoResponse(
                    http.RequestServices.GetRequiredService<ILogger<NodeForwarder>>(),
                    api.Servers[node],
                    failure.Message
                );
                bool isUnsent =
                    failure is HttpRequestException
                    {
                        HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                    };
                if (left == 0 || timeout.IsCancellationRequested || !(isRead || isUnsent))
                    break;
            }
        }

        await DashboardProxy
            .RejectAsync(http, StatusCodes.Status502BadGateway, "outcome_unknown", "The application cannot reach a node.")
            .ConfigureAwait(false);
    }

    private static async Task<byte[]> ReadBodyAsync(HttpContext http)
    {
        http.Request.EnableBuffering(bufferThreshold: MaxBodyBytes, bufferLimit: MaxBodyBytes);
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body, http.RequestAborted).ConfigureAwait(false);
        return body.ToArray();
    }

    private static HttpRequestMessage CreateRequest(HttpRequest incoming, Uri server, string path, byte[] body)
    {
        // A node that would ignore the user's permissions does not serve this prefix.
        var request = new HttpRequestMessage(
            HttpMethod.Parse(incoming.Method),
            new Uri(server, $"as-user/{path}{QueryString.Create(incoming.Query).Value}")
        );
        foreach (string name in RequestHeaders)
        {
            if (incoming.Headers.TryGetValue(name, out var values) && IsPrintable(values.ToString()))
                request.Headers.TryAddWithoutValidation(name, values.ToString());
            else if (values.Count > 0)
                throw new BadHttpRequestException($"{name} must consist of printable ASCII characters.");
        }

        // The node rejects a body without the JSON type, which a form on another site cannot send.
        if (body.Length > 0)
            request.Content = new ByteArrayContent(body)
            {
                Headers = { ContentType = new(incoming.HasJsonContentType() ? "application/json" : "text/plain") },
            };
        return request;
    }

    private static bool IsPrintable(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    private static Task RespondAsync(HttpContext http, HttpResponseMessage response, bool isApi)
    {
        // For the browser, 401 would mean that the user must sign in again.
        if (response.StatusCode == HttpStatusCode.Unauthorized)
            return DashboardProxy.RejectAsync(
                http,
                StatusCodes.Status502BadGateway,
                "unauthorized",
                "The cluster rejects the application's token."
            );
        http.Response.StatusCode = (int)response.StatusCode;
        http.Response.ContentType = response.Content.Headers.ContentType?.ToString();
        http.Response.Headers.CacheControl = isApi ? "no-store" : "private, no-cache";
        http.Response.Headers.XContentTypeOptions = "nosniff";
        foreach (string name in ResponseHeaders)
        {
            if (response.Headers.NonValidated.TryGetValues(name, out var values))
                http.Response.Headers[name] = values.ToString();
        }

        // A compressed body passes unchanged, unless the client's handler has decompressed it and removed this header.
        if (response.Content.Headers.NonValidated.TryGetValues("Content-Encoding", out var encoding))
            http.Response.Headers.ContentEncoding = encoding.ToString();
        return response.StatusCode is HttpStatusCode.NoContent or HttpStatusCode.NotModified
            ? Task.CompletedTask
            : response.Content.CopyToAsync(http.Response.Body, http.RequestAborted);
    }

    [LoggerMessage(LogLevel.Warning, "The dashboard received no response from {Node}: {Error}")]
    private static partial void LogNoResponse(ILogger logger, Uri node, string error);
}
