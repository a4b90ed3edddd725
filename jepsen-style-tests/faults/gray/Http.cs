using System.Text;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>The harness's own requests, which no firewall rule affects.</summary>
internal static class Http
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { ConnectTimeout = TimeSpan.FromSeconds(5) });

    /// <summary>Sends a request such as "GET /v1/cluster". The status is 0 if there is no response in time.</summary>
    public static async Task<(int Status, byte[] Body)> SendAsync(
        this ClusterNode node,
        string request,
        string? json = null,
        double timeoutSeconds = 10
    )
    {
        string[] parts = request.Split(' ');
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(timeoutSeconds));
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), new Uri(node.Address, parts[1]));
        message.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        try
        {
            using HttpResponseMessage response = await Client.SendAsync(message, timeout.Token);
            return ((int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(CancellationToken.None));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return (0, []);
        }
    }

    public static int Readiness(this ClusterNode node) => node.SendAsync("GET /healthz/ready").Result.Status;

    /// <summary>Repeats a request until it succeeds or is rejected as invalid.</summary>
    public static JsonNode Call(this ClusterNode node, string request, string? json = null)
    {
        (int Status, byte[] Body) response = (0, []);
        Clock.Until(() => (response = node.SendAsync(request, json).Result).Status is > 0 and < 500 and not 409);
        if (response.Status is < 200 or >= 300)
            throw new IOException($"{request} on node {node.Id}: {response.Status} {Encoding.UTF8.GetString(response.Body)}");
        return response.Body.Length == 0 ? new JsonObject() : JsonNode.Parse(response.Body)!;
    }

    public static string Batch(string job, int count) => $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(job, count))}}]}""";
}
