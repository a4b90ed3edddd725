using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftQueue.Sweep;

/// <summary>Sends requests that must succeed. Paths follow <c>/v1/</c>, and single quotes in a body are double quotes.</summary>
internal sealed class Api(Uri url, string? token, X509Certificate2? authority) : IDisposable
{
    public const int Batch = 100;

    public HttpClient Http { get; } =
        new(CreateHandler(authority))
        {
            BaseAddress = new Uri(url, "v1/"),
            DefaultRequestHeaders = { Authorization = token is null ? null : new("Bearer", token) },
        };

    public static string Json(string text) => text.Replace('\'', '"');

    public static string List(IEnumerable<string> items) => $"[{string.Join(',', items)}]";

    public Task<JsonNode> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    public Task<JsonNode> PostAsync(string path, string? body = null) => SendAsync(HttpMethod.Post, path, body);

    public Task<JsonNode> PutAsync(string path, string body) => SendAsync(HttpMethod.Put, path, body);

    public async Task<JsonNode> SendAsync(
        HttpMethod method,
        string path,
        string? body,
        (string Name, string Value)? header = null,
        string mediaType = "application/json"
    )
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(Json(body), Encoding.UTF8, mediaType);
        if (header is var (name, value))
            request.Headers.Add(name, value);
        using HttpResponseMessage response = await Http.SendAsync(request);
        byte[] content = await response.Content.ReadAsByteArrayAsync();
        if (!response.IsSuccessStatusCode)
            Assert.Fail($"{method} {path} returned {(int)response.StatusCode}: {Encoding.UTF8.GetString(content)}");
        return JsonNode.Parse(content)!;
    }

    /// <summary>Follows the cursors of a path that has a query.</summary>
    public async IAsyncEnumerable<JsonNode> PagesAsync(string path)
    {
        string? next = null;
        do
        {
            JsonNode page = await GetAsync(next is null ? path : $"{path}&cursor={Uri.EscapeDataString(next)}");
            next = (string?)page["next"];
            yield return page;
        } while (next is not null);
    }

    public IAsyncEnumerable<JsonNode> ItemsAsync(string path, string member) =>
        PagesAsync(path).SelectMany(page => page[member]!.AsArray().Select(item => item!));

    public async Task<int> CountAsync(string filter) =>
        await PagesAsync($"jobs/count?{filter}").AggregateAsync(0, (sum, page) => sum + (int)page["count"]!);

    /// <summary>Enqueues in batches, and returns the ids.</summary>
    public async Task<List<string>> EnqueueAsync(string queue, IEnumerable<string> jobs, int batch = 1000)
    {
        var ids = new List<string>();
        foreach (string[] chunk in jobs.Chunk(batch))
        {
            JsonNode result = await PostAsync($"queues/{queue}/jobs", $"{{'jobs':{List(chunk)}}}");
            ids.AddRange(result["jobs"]!.AsArray().Select(job => (string)job!["id"]!));
        }

        return ids;
    }

    /// <summary>Leases this many jobs, in batches of tokens. Fails if the queue runs dry.</summary>
    public async IAsyncEnumerable<string[]> LeaseAsync(string queue, int count, int batch = Batch)
    {
        while (count > 0)
        {
            string request = $"{{'queues':['{queue}'],'maxJobs':{Math.Min(batch, count)},'leaseMs':3600000,'waitMs':30000}}";
            JsonArray jobs = (await PostAsync("leases", request))["jobs"]!.AsArray();
            Assert.True(jobs.Count > 0, $"{count} jobs of {queue} were not delivered.");
            count -= jobs.Count;
            yield return [.. jobs.Select(job => (string)job!["lease"]!["token"]!)];
        }
    }

    /// <summary>Sends an ack, nack, extend, release or reschedule for each token, with these further members.</summary>
    public async Task CallLeasesAsync(string verb, IEnumerable<string> tokens, string members = "")
    {
        string entries = List(tokens.Select(each => $"{{'token':'{each}'{(members.Length > 0 ? "," : "")}{members}}}"));
        JsonNode response = await PostAsync($"leases/{verb}", $"{{'{verb}s':{entries}}}");
        if (response["results"]!.AsArray().FirstOrDefault(result => (string?)result!["status"] != "ok") is { } rejected)
            Assert.Fail($"The {verb} was rejected: {rejected.ToJsonString()}");
    }

    public async Task WorkAsync(string queue, int count, string verb = "ack", string members = "", int batch = Batch)
    {
        await foreach (string[] tokens in LeaseAsync(queue, count, batch))
            await CallLeasesAsync(verb, tokens, members);
    }

    /// <summary>Runs a bulk change to its end, and checks how many jobs it has changed.</summary>
    public async Task ChangeAsync(string action, string filter, int expected, string members = "")
    {
        JsonNode accepted = await PostAsync("jobs/bulk", $"{{'action':'{action}','filter':{{{filter}}}{members}}}");
        JsonNode operation = await PollAsync($"operations/{accepted["operation"]}", each => (string?)each["state"] == "done");
        Assert.Equal(expected, (int)operation["changed"]!);
    }

    /// <summary>Repeats a read until the condition holds. The pauses grow, so that a long wait adds little CPU time.</summary>
    public async Task<JsonNode> PollAsync(string path, Func<JsonNode, bool> condition)
    {
        for (int pauseMs = 2; ; pauseMs = Math.Min(2 * pauseMs, 100))
        {
            await Task.Delay(pauseMs);
            JsonNode response = await GetAsync(path);
            if (condition(response))
                return response;
        }
    }

    public void Dispose() => Http.Dispose();

    private static SocketsHttpHandler CreateHandler(X509Certificate2? authority)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
        if (authority is not null)
        {
            handler.SslOptions.CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { authority },
            };
        }

        return handler;
    }
}
