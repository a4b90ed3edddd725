using Microsoft.AspNetCore.Http;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>
/// Forwards requests to the leader, as RaftQueue nodes do. When the leader changes, requests that are waiting for the old leader
/// fail with an unknown outcome, so that clients can retry immediately.
/// </summary>
internal sealed class Forwarding
{
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(3);

    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private readonly Peer _peer;
    private readonly PeerSettings _settings;
    private CancellationTokenSource _leaderChanged = new();

    public Forwarding(Peer peer, PeerSettings settings)
    {
        (_peer, _settings) = (peer, settings);
        peer.LeaderChanged += () => Interlocked.Exchange(ref _leaderChanged, new CancellationTokenSource()).Cancel();
    }

    /// <summary>
    /// Forwards a request to the leader. Returns false if this node has become the leader or there is no leader.
    /// </summary>
    public async Task<bool> TryForwardAsync(HttpContext http)
    {
        try
        {
            await _peer.WaitForLeaderAsync(LeaderTimeout, http.RequestAborted);
        }
        catch (TimeoutException)
        {
            return false;
        }

        CancellationToken leaderChanged = _leaderChanged.Token;
        int leader = _peer.Leader;
        if (leader == 0 || leader == _settings.Id)
            return false;
        await ForwardAsync(http, new Uri(_settings.HttpOf(leader), http.Request.Path), leaderChanged);
        return true;
    }

    private async Task ForwardAsync(HttpContext http, Uri target, CancellationToken leaderChanged)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, target) { Content = new StreamContent(http.Request.Body) };
        request.Content.Headers.ContentLength = http.Request.ContentLength;
        if (http.Request.Headers.TraceParent is [{ } trace])
            request.Headers.Add("traceparent", trace);
        try
        {
            using HttpResponseMessage response = await _client.SendAsync(request, leaderChanged);
            byte[] body = await response.Content.ReadAsByteArrayAsync(leaderChanged);
            http.Response.StatusCode = (int)response.StatusCode;
            if (response.Headers.TryGetValues("RaftQueue-Index", out IEnumerable<string>? index))
                http.Response.Headers["RaftQueue-Index"] = index.Single();
            http.Response.ContentType = "application/json";
            http.Response.ContentLength = body.Length;
            await http.Response.BodyWriter.WriteAsync(body, http.RequestAborted);
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            http.Response.StatusCode = StatusCodes.Status504GatewayTimeout;
            http.Response.ContentLength = 0;
        }
    }
}
