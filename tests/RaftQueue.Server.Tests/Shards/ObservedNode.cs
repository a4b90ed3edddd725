using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftQueue.Jobs;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>
/// Describes what clients see of a node in a form that does not depend on its number of shards. Job ids are replaced by names
/// such as <c>«j7 in q3 at 120002»</c>, which requests use as well.
/// </summary>
internal sealed partial class ObservedNode(int shards, ulong seed) : IDisposable
{
    private const int LargeValueLength = 1_000;

    private readonly Dictionary<string, string> _names = [];
    private readonly Dictionary<string, string> _ids = [];
    private readonly Dictionary<string, string> _tokens = [];

    public VirtualNode Node { get; } = new(shards, seed);

    /// <summary>The jobs by name, as of the last call of <see cref="Observe"/>.</summary>
    public SortedDictionary<string, JsonNode> Jobs { get; } = new(StringComparer.Ordinal);

    /// <summary>The names of the jobs that have ever been leased.</summary>
    public IEnumerable<string> Leased => _tokens.Keys.Order(StringComparer.Ordinal);

    /// <summary>
    /// Sends a request, lets the node become quiet, and returns the outcome. In the request, a job's name replaces its id, and
    /// the name followed by <c>.token</c> replaces its latest lease token.
    /// </summary>
    public string Send(string request, string? json)
    {
        if (request == "POST /v1/leases")
            return LeaseAll(json!);
        Reply reply = Node.Send(Resolve(request), json is null ? null : Resolve(json));
        Node.Settle();
        Assert.True(reply.Status is < 500 and not 400, reply.Text);
        if (reply.Status >= 300 || reply.Body.Length == 0)
            return $"{reply.Status} {(reply.Body.Length == 0 ? "" : reply.Code)}";
        JsonNode body = reply.Json;
        if (body["operation"] is { } operation)
            return Pick(Node.Send($"GET /v1/operations/{operation}").Json, "state", "matched", "changed", "skipped");

        // Follow-ups in another shard have no ids. A new job is blocked until the status of a remote dependency has arrived.
        if (body["results"] is JsonArray results)
            return Pick(results[0]!, "status", "code");
        if (request.EndsWith("/flow", StringComparison.Ordinal))
            return string.Join('\n', body["jobs"]!.AsArray().Select(job => Describe(job!)).Order(StringComparer.Ordinal));

        // A job that dies responds before its dead letter has arrived in another shard.
        if (request.EndsWith("/complete", StringComparison.Ordinal))
            return Pick(body, "reason", "result", "error");

        // A write responds before its shard has asked for a permit, so only a later read shows that a limit holds jobs back.
        body.AsObject().Remove("heldBy");
        if (body.AsObject().Remove("limit"))
            body.AsObject().Remove("reason");
        if (!request.EndsWith("/jobs", StringComparison.Ordinal))
            return $"{reply.Status} {Describe(body)}";
        IEnumerable<JsonNode?> jobs = body["jobs"]?.AsArray().ToArray() ?? [body];
        return $"{reply.Status} {string.Join(' ', jobs.Select(job => Pick(job!, "duplicate", "replaced")))}";
    }

    /// <summary>Returns a line for each job, queue, limit and schedule.</summary>
    public List<string> Observe()
    {
        var ids = new List<string>();
        for (string? query = ""; query is not null; )
        {
            JsonNode page = Node.Send($"GET /v1/jobs?limit=1000{query}").Json;
            ids.AddRange(page["jobs"]!.AsArray().Select(job => Name(job!)));
            query = page["next"] is { } next ? $"&cursor={next}" : null;
        }

        Jobs.Clear();
        foreach (string id in ids)
            Jobs.Add(_names[id], Node.Send($"GET /v1/jobs/{id}").Json);
        List<string> lines = [.. Jobs.Values.Select(Describe)];
        foreach (string kind in new[] { "queues", "limits", "schedules" })
            lines.AddRange(Node.Send($"GET /v1/{kind}").Json[kind]!.AsArray().Select(row => Describe(row!)));
        return lines;
    }

    /// <summary>Returns the size of the results that the shards need for their dependents, with one copy per shard.</summary>
    public long DependencyResultBytes() =>
        Jobs
            .Values.SelectMany(job =>
                (job["dependencies"]?.AsArray() ?? []).Select(dependency =>
                    (
                        Shard: QueueName.ShardOf(Encoding.UTF8.GetBytes((string)job["queue"]!), shards),
                        Id: (string)dependency!["id"]!,
                        Result: (string?)dependency["result"] ?? ""
                    )
                )
            )
            .Distinct()
            .Sum(copy => (long)copy.Result.Length);

    public void Dispose() => Node.Dispose();

    private static string Pick(JsonNode node, params string[] fields) => string.Join(',', fields.Select(field => node[field]));

    /// <summary>Polls until no job is left, because a shard may first have to borrow the permits of a limit.</summary>
    private string LeaseAll(string json)
    {
        var leased = new SortedSet<string>(StringComparer.Ordinal);
        while (Node.Ok("POST /v1/leases", json).Json["jobs"]!.AsArray() is { Count: > 0 } jobs)
        {
            foreach (JsonNode? job in jobs)
            {
                _tokens[_names[Name(job!)]] = (string)job!["lease"]!["token"]!;
                // This hint describes the moment of one response, and borrowing spreads the same jobs over several.
                job["lease"]!.AsObject().Remove("blocksOthers");
                leased.Add(Describe(job));
            }
        }

        return string.Join('\n', leased);
    }

    /// <summary>Names a job when it is first seen, and returns its id.</summary>
    private string Name(JsonNode job)
    {
        string id = (string)job["id"]!;
        long createdMs = ((DateTimeOffset)job["createdAt"]!).ToUnixTimeMilliseconds() - VirtualNode.StartMs;
        string name = $"«{job["payload"]} in {job["queue"]} at {createdMs}»";
        if (!_names.ContainsKey(id))
        {
            // Two jobs of a schedule can have been moved together.
            while (!_ids.TryAdd(name, id))
                name = name.Insert(name.Length - 1, "+");
            _names[id] = name;
        }

        return id;
    }

    private string Resolve(string text) =>
        JobName().Replace(text, match => match.Groups["token"].Success ? _tokens[match.Groups["name"].Value] : _ids[match.Value]);

    private string Describe(JsonNode node)
    {
        JsonObject copy = node.DeepClone().AsObject();
        // Fences and versions are opaque counters. The API documents the other fields as limited to one shard.
        copy.Remove("version");
        copy.Remove("etag");
        copy.Remove("dependents");
        copy["lease"]?.AsObject().Remove("fence");
        copy["lease"]?.AsObject().Remove("token");
        foreach (JsonNode? dependency in copy["dependencies"]?.AsArray() ?? [])
        {
            if ((string?)dependency!["state"] is not ("succeeded" or "dead" or "cancelled"))
                dependency.AsObject().Remove("state");
            Shorten(dependency);
        }

        // Limits that hold equally many jobs are ordered by a hash, whose seed differs between shards.
        if (copy["heldBy"] is JsonArray limits)
        {
            IEnumerable<IGrouping<long, string>> ties = limits.GroupBy(row => (long)row!["jobs"]!, row => row!.ToJsonString());
            copy["heldBy"] = string.Join(',', ties.SelectMany(tie => tie.Order(StringComparer.Ordinal)));
        }

        Shorten(copy);
        return Word()
            .Replace(copy.ToJsonString(), word =>
                JobId.TryParse(Encoding.UTF8.GetBytes(word.Value), out _)
                    ? _names.GetValueOrDefault(word.Value, "«never seen»")
                    : word.Value
            );
    }

    private static void Shorten(JsonNode owner)
    {
        if ((string?)owner["result"] is { Length: > LargeValueLength } result)
            owner["result"] = $"{result.TrimEnd('x')} padded to {result.Length}";
    }

    [GeneratedRegex(@"(?<name>«[^»]*»)(?<token>\.token)?", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex JobName();

    [GeneratedRegex(@"[\w-]{16,}", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Word();
}
