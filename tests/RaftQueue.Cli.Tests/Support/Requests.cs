using System.Net.Http.Headers;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Puts jobs into the states that a worker would leave them in.</summary>
internal static class Requests
{
    public static async Task<string> EnqueueAsync(this Uri node, string queue, string job) =>
        (await PostAsync(node, $"v1/queues/{queue}/jobs", job)).GetProperty("id").GetString()!;

    /// <summary>Leases the queue's next job, and returns the lease's token.</summary>
    public static async Task<string> LeaseAsync(this Uri node, string queue)
    {
        JsonElement leased = await PostAsync(node, "v1/leases", $$"""{"queues":["{{queue}}"],"leaseMs":600000}""");
        return leased.GetProperty("jobs")[0].GetProperty("lease").GetProperty("token").GetString()!;
    }

    /// <summary>Leases the queue's next job, and ends the lease with <c>ack</c>, <c>nack</c> or <c>release</c>.</summary>
    /// <param name="members">More members of the request's item, each with a leading comma.</param>
    public static async Task RunNextAsync(this Uri node, string queue, string verb, string members = "")
    {
        string token = await LeaseAsync(node, queue);
        await PostAsync(node, $"v1/leases/{verb}", $$"""{"{{verb}}s":[{"token":"{{token}}"{{members}}}]}""");
    }

    private static async Task<JsonElement> PostAsync(Uri node, string path, string json)
    {
        using var http = new HttpClient();
        using var content = new StringContent(json, new MediaTypeHeaderValue("application/json"));
        using HttpResponseMessage response = await http.PostAsync(new Uri(node, path), content);
        string body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonElement.Parse(body);
    }
}
