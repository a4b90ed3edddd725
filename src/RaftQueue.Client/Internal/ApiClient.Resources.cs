using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

// The kinds of requests that the public clients share, and the reads that only our own packages and tools use.
internal sealed partial class ApiClient
{
    /// <summary>Sends a request. Returns null if it fails with the code <paramref name="notFound"/>.</summary>
    public async Task<T?> FindAsync<T>(
        ApiRequest request,
        string notFound,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
        where T : class
    {
        try
        {
            return await SendAsync(request, type, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            return null;
        }
    }

    /// <summary>Sends a DELETE request. Returns false if the resource does not exist.</summary>
    public Task<bool> DeleteAsync(string path, string notFound, CancellationToken cancellationToken) =>
        DeleteAsync(new ApiRequest(HttpMethod.Delete, path), notFound, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(string, string, CancellationToken)"/>
    public async Task<bool> DeleteAsync(ApiRequest request, string notFound, CancellationToken cancellationToken)
    {
        try
        {
            await SendAsync(request, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            // If an earlier attempt had an unknown outcome, assume that it deleted the resource.
            return exception.IsOutcomeUnknown;
        }
    }

    /// <summary>Enumerates the pages of a list. <paramref name="path"/> must already contain a query string.</summary>
    public async IAsyncEnumerable<Page> PagesAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? cursor = "";
        while (cursor is not null)
        {
            Page page = await SendAsync(new ApiRequest(HttpMethod.Get, path + cursor), ClientJson.Default.Page, cancellationToken)
                .ConfigureAwait(false);
            yield return page;
            cursor = page.Next is { } next ? "&cursor=" + Uri.EscapeDataString(next) : null;
        }
    }

    /// <summary>Sends a GET request and returns the JSON response. Use this for endpoints that have no typed method.</summary>
    /// <param name="path">The path and query without a leading slash, such as <c>v1/cluster?hashAt=100</c>.</param>
    /// <param name="wait">How long the request asks the server to wait, which is added to the request timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<JsonDocument> GetJsonAsync(
        string path,
        TimeSpan wait = default,
        CancellationToken cancellationToken = default
    )
    {
        ApiResponse response = await SendAsync(new ApiRequest(HttpMethod.Get, path) { Wait = wait }, cancellationToken)
            .ConfigureAwait(false);
        return JsonDocument.Parse(response.Body, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
    }

    /// <summary>Returns a node's metrics in the Prometheus text format.</summary>
    public async Task<string> GetMetricsAsync() =>
        Encoding.UTF8.GetString(
            (await SendAsync(new ApiRequest(HttpMethod.Get, "metrics"), CancellationToken.None).ConfigureAwait(false)).Body
        );

    /// <summary>Completes when a node reports that it is ready to serve requests. Requires no role.</summary>
    public Task CheckReadyAsync(CancellationToken cancellationToken) =>
        SendAsync(new ApiRequest(HttpMethod.Get, "healthz/ready"), cancellationToken);

    /// <summary>Returns the permissions of this client's token. Requires no role.</summary>
    public Task<SessionInfo> GetSessionAsync(CancellationToken cancellationToken) =>
        SendAsync(new ApiRequest(HttpMethod.Get, "v1/session"), ClientJson.Default.SessionInfo, cancellationToken);
}
