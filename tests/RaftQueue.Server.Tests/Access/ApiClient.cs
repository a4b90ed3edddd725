using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Jobs;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>A client of one node that presents the same token, or none, over HTTP, SQS and Faktory.</summary>
internal sealed record ApiClient(HttpClient Http, string FaktoryAddress, string? Token)
{
    public ApiClient As(string? token) => this with { Token = token };

    /// <summary>Sends a request such as <c>GET /v1/queues</c>. The body of an event stream is not read.</summary>
    public async Task<Reply> SendAsync(string request, string? json = null, params (string Name, string Value)[] headers)
    {
        HttpResponseMessage response = await OpenAsync(request, json, headers);
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
            return new Reply((int)response.StatusCode, response, await response.Content.ReadAsByteArrayAsync());
        response.Dispose();
        return new Reply((int)response.StatusCode, response, []);
    }

    /// <summary>Like <see cref="SendAsync"/>, but returns as soon as the headers have arrived.</summary>
    public async Task<HttpResponseMessage> OpenAsync(string request, string? json, params (string Name, string Value)[] headers)
    {
        string[] parts = request.Split(' ', 2);
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        if (json is not null)
            message.Content = new StringContent(json, Encoding.UTF8, "application/json");
        foreach ((string name, string value) in Token is null ? headers : [("Authorization", $"Bearer {Token}"), .. headers])
            Assert.True(message.Headers.TryAddWithoutValidation(name, value));
        return await Http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
    }

    /// <summary>Sends a request that must succeed, and returns its body or an empty object.</summary>
    public async Task<JsonNode> OkAsync(string request, string? json = null, params (string Name, string Value)[] headers)
    {
        Reply reply = await SendAsync(request, json, headers);
        Assert.True(reply.Status < 300, $"{request}: {reply.Text}");
        return reply.Body.Length == 0 ? new JsonObject() : reply.Json;
    }

    /// <summary>Repeats a request while the cluster is unavailable, as it can be during an election on a busy machine.</summary>
    public async Task<Reply> RepeatAsync(string request, string? json = null)
    {
        Reply reply = null!;
        await Eventually.TrueAsync(async () => (reply = await SendAsync(request, json)).Status is not (503 or 504), request);
        return reply;
    }

    /// <summary>Returns <c>ok</c>, or the code of the problem with which the request failed.</summary>
    public async Task<string> OutcomeAsync(string request, string? json = null, params (string Name, string Value)[] headers) =>
        await SendAsync(request, json, headers) is { Status: >= 300 } failed ? failed.Code! : "ok";

    public Task<Reply> SqsAsync(string action, string json)
    {
        (string, string) target = ("X-Amz-Target", $"AmazonSQS.{action}");
        string signature = $"AWS4-HMAC-SHA256 Credential={Token}/20261222/none/sqs/aws4_request, SignedHeaders=host, Signature=0";
        return Http.SendAsync(
            HttpMethod.Post,
            "/",
            Encoding.UTF8.GetBytes(json),
            "application/x-amz-json-1.0",
            Token is null ? [target] : [target, ("Authorization", signature)]
        );
    }

    /// <summary>Returns <c>ok</c>, or the name of the error in an SQS response.</summary>
    public static string SqsOutcomeOf(Reply reply) => reply.Status == 200 ? "ok" : ((string)reply.Json["__type"]!).Split('#')[1];

    public Task<FaktoryClient> ConnectAsync() => FaktoryClient.ConnectAsync(FaktoryAddress, "worker", Token);

    /// <summary>Returns the response to a Faktory HELLO with this client's token as the password.</summary>
    public async Task<string?> HelloAsync()
    {
        using FaktoryClient client = await FaktoryClient.DialAsync(FaktoryAddress);
        return await client.RequestAsync($$"""HELLO {"v":2,"pwdhash":"{{client.Hash(Token!)}}"}""");
    }

    /// <summary>Creates a secret and returns a client that uses it. Roles and queues are separated by spaces.</summary>
    public async Task<ApiClient> CreateTokenAsync(string name, string roles, string queues = "*") =>
        As((string)(await OkAsync("POST /v1/tokens", TokenBody(name, roles, queues)))["token"]!);

    public static string TokenBody(string name, string roles, string queues = "*", DateTimeOffset? expiresAt = null) =>
        JsonSerializer.Serialize(
            new
            {
                name,
                roles = roles.Split(' '),
                queues = queues.Split(' '),
                expiresAt,
            }
        );

    /// <summary>Reads every page of a listing whose items are in the member <paramref name="name"/>.</summary>
    public async Task<List<JsonNode>> ListAsync(string path, string name, int pageSize = 1000)
    {
        var items = new List<JsonNode>();
        for (string? cursor = ""; cursor is not null; )
        {
            JsonNode page = await OkAsync($"GET {path}?limit={pageSize}{cursor}");
            Assert.InRange(page[name]!.AsArray().Count, items.Count == 0 ? 0 : 1, pageSize);
            items.AddRange(page[name]!.AsArray()!);
            cursor = page["next"] is { } next ? $"&cursor={next}" : null;
        }

        return items;
    }

    public async Task<JsonNode?> FindTokenAsync(string name) =>
        (await ListAsync("/v1/tokens", "tokens")).Find(token => (string?)token["name"] == name);

    /// <summary>Returns all audit entries, newest first.</summary>
    public async Task<List<JsonNode>> AuditAsync(int pageSize = 1000)
    {
        // A response does not wait for its entry if the disk is slow. This lost lease of the first shard is applied after it.
        string ack = $$"""{"acks":[{"token":"{{new LeaseToken(new JobId(1, default, 1), ulong.MaxValue >> 12)}}"}]}""";
        Reply applied = await As(SecuredCluster.AdminToken).SendAsync("POST /v1/leases/ack", ack);
        Assert.StartsWith("0:", applied.Header("RaftQueue-Index"), StringComparison.Ordinal);
        return await ListAsync("/v1/audit", "entries", pageSize);
    }

    /// <summary>Returns the audit entries of one token, or those without a token, oldest first.</summary>
    public async Task<JsonNode[]> AuditOfAsync(string? token) =>
        [.. (await AuditAsync()).Where(entry => (string?)entry["token"] == token).Reverse()];

    /// <summary>Starts a browser session and returns its cookie as <c>name=value</c>.</summary>
    public async Task<string> SignInAsync() => (await SendAsync("POST /v1/session")).Header("Set-Cookie")!.Split(';')[0];
}
