using System.Net.Http.Headers;
using System.Text.Json;

namespace RaftQueue.Dashboard.Tests;

/// <summary>HTTP helpers for setting up test data.</summary>
internal static class Requests
{
    public static Task<JsonElement> GetAsync(this LocalCluster cluster, string path) =>
        SendAsync(cluster, HttpMethod.Get, path, json: null);

    public static Task<JsonElement> PostAsync(this LocalCluster cluster, string path, string json) =>
        SendAsync(cluster, HttpMethod.Post, path, json);

    public static Task<JsonElement> PutAsync(this LocalCluster cluster, string path, string json) =>
        SendAsync(cluster, HttpMethod.Put, path, json);

    public static Task<JsonElement> DeleteAsync(this LocalCluster cluster, string path) =>
        SendAsync(cluster, HttpMethod.Delete, path, json: null);

    private static async Task<JsonElement> SendAsync(LocalCluster cluster, HttpMethod method, string path, string? json)
    {
        using var http = new HttpClient { BaseAddress = cluster.Http(1) };
        using var request = new HttpRequestMessage(method, path)
        {
            Content = json is null ? null : new StringContent(json, new MediaTypeHeaderValue("application/json")),
        };
        if (cluster.Token is not null)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", cluster.Token);
        using HttpResponseMessage reply = await http.SendAsync(request);
        string body = await reply.Content.ReadAsStringAsync();
        Assert.True(reply.IsSuccessStatusCode, body);
        return body.Length == 0 ? default : JsonElement.Parse(body);
    }
}
