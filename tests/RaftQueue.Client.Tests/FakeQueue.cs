using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>
/// A minimal queue for worker tests. It leases jobs and accepts acks, nacks, extends and releases, including those sent with a
/// lease request.
/// </summary>
internal sealed class FakeQueue
{
    private readonly Lock _lock = new();
    private readonly Queue<string> _ready = new();
    private readonly List<(string Verb, JsonElement Item)> _calls = [];
    private readonly Dictionary<string, string> _granted = [];
    private long _fence;

    public FakeQueue(params string[] payloads)
    {
        foreach (string payload in payloads)
            _ready.Enqueue(payload);
        Servers = new FakeServers(Respond);
    }

    public FakeServers Servers { get; }

    /// <summary>The number of jobs that have not been leased.</summary>
    public int Ready
    {
        get
        {
            lock (_lock)
                return _ready.Count;
        }
    }

    /// <summary>The JSON result returned for a lease extension. <c>TOKEN</c> is replaced with the lease token.</summary>
    public string ExtendReply { get; set; } = """{"token":"TOKEN","status":"ok","remainingMs":30000}""";

    public int RemainingMs { get; init; } = 30_000;

    /// <summary>Returns the id of the job that is leased with a fence.</summary>
    public Func<long, string> IdOf { get; init; } = fence => $"job{fence}";

    /// <summary>Returns the type of the job that is leased with a fence.</summary>
    public Func<long, string>? TypeOf { get; init; }

    public int Attempt { get; init; } = 1;

    public string[] AttemptOutcomes { get; init; } = [];

    public int MaxAttempts { get; init; } = 25;

    /// <summary>
    /// The number of upcoming lease requests that return no jobs, as if a rate or concurrency limit held the jobs back.
    /// </summary>
    public int HeldBack { get; set; }

    /// <summary>Whether the jobs may be prefetched. Otherwise the queue behaves like one with a rate limit.</summary>
    public bool Prefetches { get; init; }

    /// <summary>Whether acks with a result are rejected as invalid.</summary>
    public bool RejectsResults { get; init; }

    /// <summary>Whether outcomes with follow-up jobs are postponed, as if these exceeded a quota.</summary>
    public bool PostponesFollowUps { get; set; }

    /// <summary>How often an outcome has been postponed.</summary>
    public int Postponed { get; private set; }

    /// <summary>Called before each request is handled. A non-null return value replaces the response.</summary>
    public Func<FakeRequest, HttpResponseMessage?>? Before { get; set; }

    public IReadOnlyList<JsonElement> Calls(string verb)
    {
        lock (_lock)
            return [.. _calls.Where(call => call.Verb == verb).Select(call => call.Item)];
    }

    private HttpResponseMessage Respond(FakeRequest request)
    {
        if (Before?.Invoke(request) is { } other)
            return other;
        lock (_lock)
        {
            if (request.Path.StartsWith("/v1/queues/", StringComparison.Ordinal))
                return FakeServers.Json(200, $$$"""{"name":"q","counts":{"ready":{{{_ready.Count}}}}}""");
            JsonElement body = JsonElement.Parse(request.Body);
            if (request.Path == "/v1/leases")
                return FakeServers.Json(200, Lease(body, request.Key));
            return FakeServers.Json(200, $$"""{"results":[{{Finish(body)}}]}""");
        }
    }

    private string Finish(JsonElement lists)
    {
        var results = new List<string>();
        foreach (JsonProperty list in lists.EnumerateObject())
        {
            string verb = list.Name[..^1];
            foreach (JsonElement item in list.Value.EnumerateArray())
            {
                string token = item.GetProperty("token").GetString()!;
                if (RejectsResults && item.TryGetProperty("result", out _))
                {
                    results.Add($$"""{"token":"{{token}}","status":"invalid","code":"payload_too_large","detail":"too long"}""");
                    continue;
                }

                if (PostponesFollowUps && item.TryGetProperty("then", out _))
                {
                    Postponed++;
                    const string Rejection = """ "retryAfterMs":60,"code":"quota_exceeded","detail":"The quota is full." """;
                    results.Add($$"""{"token":"{{token}}","status":"not_applied",{{Rejection}}}""");
                    continue;
                }

                _calls.Add((verb, item));
                string reply = verb == "extend" ? ExtendReply : """{"token":"TOKEN","status":"ok"}""";
                if (item.TryGetProperty("resumePatch", out _) && reply.Contains("\"ok\"", StringComparison.Ordinal))
                    reply = $$"""{{reply[..^1]}},"resumeSequence":{{item.GetProperty("resumeSequence")}}}""";
                results.Add(reply.Replace("TOKEN", token, StringComparison.Ordinal));
            }
        }

        return string.Join(",", results);
    }

    private string Lease(JsonElement body, string? key)
    {
        if (key is not null && _granted.TryGetValue(key, out string? before))
            return before;
        string results = body.TryGetProperty("finish", out JsonElement finish) ? $",\"results\":[{Finish(finish)}]" : "";
        var jobs = new List<string>();
        if (HeldBack-- > 0)
            return $$"""{"jobs":[]{{results}}}""";
        int prefetch = Prefetches && body.TryGetProperty("prefetch", out JsonElement extra) ? extra.GetInt32() : 0;
        for (int i = body.GetProperty("maxJobs").GetInt32() + prefetch; i > 0 && _ready.TryDequeue(out string? payload); i--)
        {
            _fence++;
            string type = TypeOf is null ? "" : $"\"type\":\"{TypeOf(_fence)}\",";
            string attempts = string.Join(",", AttemptOutcomes.Select(outcome => $$"""{"outcome":"{{outcome}}"}"""));
            jobs.Add(
                $$$"""
                {"id":"{{{IdOf(_fence)}}}",{{{type}}}"queue":"q","state":"leased","priority":0,"attempt":{{{Attempt}}},
                "maxAttempts":{{{MaxAttempts}}},"failures":{{{Attempt - 1}}},"runs":0,"version":2,
                 "createdAt":"2026-01-01T00:00:00.000Z","payload":{{{payload}}},"attempts":[{{{attempts}}}],
                 "lease":{"token":"t{{{_fence}}}","fence":{{{_fence}}},"expiresAt":"2026-01-01T00:00:30.000Z","remainingMs":{{{RemainingMs}}} }}
                """
            );
        }

        string grant = $$"""{"jobs":[{{string.Join(",", jobs)}}]{{results}}}""";
        if (key is not null)
            _granted[key] = grant;
        return grant;
    }
}
