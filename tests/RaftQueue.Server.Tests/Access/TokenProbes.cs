using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>
/// Sends every kind of request that checks a token in its own way, to every shard of one node. Its Faktory connections stay open
/// between rounds. The token needs all roles but <c>admin</c>.
/// </summary>
internal sealed class TokenProbes(SecuredCluster cluster, int node, string secret) : IDisposable
{
    public const string Accepted = "accepted";
    public const string Rejected = "refused";

    /// <summary>The outcome of a request that the node could not decide, and that a client would repeat.</summary>
    public const string Unavailable = "unavailable";

    private readonly Dictionary<string, FaktoryClient> _connections = [];
    private readonly List<(string Name, Func<Task<string>> Send)> _probes = [];

    /// <summary>The names of the probes, which start with the protocol, and the functions that send them.</summary>
    public IReadOnlyList<(string Name, Func<Task<string>> Send)> All => _probes;

    private ApiClient Client => cluster.AdminAt(node).As(secret);

    /// <summary>Creates the jobs and leases for the next round.</summary>
    public async Task PrepareAsync()
    {
        _probes.Clear();
        for (int shard = 0; shard < SecuredCluster.Shards; shard++)
        {
            (string queue, string empty) = (cluster.NewQueue(shard), cluster.NewQueue(shard));
            string lease = $$"""{"queues":["{{queue}}"],"leaseMs":3600000}""";
            await cluster.Admin.RepeatAsync($"POST /v1/queues/{queue}/jobs", """{"jobs":[{},{},{},{},{},{},{},{}]}""");
            JsonNode job = (await cluster.Admin.RepeatAsync("POST /v1/leases", lease)).Json["jobs"]![0]!;
            AddHttp($"POST /v1/queues/{queue}/jobs", "{}");
            AddHttp("POST /v1/leases", lease);
            AddHttp("POST /v1/leases", $$"""{"queues":["{{empty}}"]}""");
            string acks = $$"""{"acks":[{"token":"{{job["lease"]!["token"]}}"}]}""";
            AddHttp("POST /v1/leases/ack", acks);
            AddHttp("POST /v1/leases", $$"""{"queues":["{{empty}}"],"finish":{{acks}}}""");
            AddHttp($"GET /v1/jobs/{job["id"]}");
            AddHttp($"GET /v1/jobs?queue={queue}");
            AddHttp($"GET /v1/queues/{queue}");
            AddHttp($"POST /v1/queues/{queue}/resume");
            AddSqs("SendMessage", $$"""{"QueueUrl":"{{queue}}","MessageBody":"m"}""");
            AddSqs("ReceiveMessage", $$"""{"QueueUrl":"{{queue}}"}""");
            AddSqs("ListQueueTags", $$"""{"QueueUrl":"{{queue}}"}""");
            AddFaktory(shard, "PUSH", $$"""{"jid":"{{Guid.NewGuid():N}}","jobtype":"t","args":[],"queue":"{{queue}}"}""");
            AddFaktory(shard, "FETCH", queue);
            AddFaktory(shard, "QUEUE", $"LATENCY {queue}");
        }
    }

    /// <summary>Starts all probes, repeats each while it is <see cref="Unavailable"/>, and checks its outcome.</summary>
    public Task ExpectAsync(string expected) =>
        Task.WhenAll(
            _probes.Select(async probe =>
            {
                string outcome = "";
                await Eventually.TrueAsync(async () => (outcome = await probe.Send()) != Unavailable, probe.Name);
                Assert.True(outcome == expected, $"{probe.Name} on node {node}: {outcome}");
            })
        );

    public void Dispose()
    {
        foreach (FaktoryClient connection in _connections.Values)
            connection.Dispose();
    }

    private void AddHttp(string request, string? body = null) =>
        _probes.Add(($"HTTP {request} {body}", async () => await Client.OutcomeAsync(request, body) switch
                {
                    "ok" => Accepted,
                    "unauthorized" => Rejected,
                    "no_leader" or "outcome_unknown" or "overloaded" => Unavailable,
                    var other => other,
                }));

    /// <summary>A receive responds to an outage with no messages, although the queue has some.</summary>
    private void AddSqs(string action, string body) => _probes.Add(($"SQS {action} {body}", async () =>
            {
                Reply reply = await Client.SqsAsync(action, body);
                return ApiClient.SqsOutcomeOf(reply) switch
                {
                    "ok" => action == "ReceiveMessage" && reply.Json["Messages"] is not JsonArray { Count: > 0 }
                        ? Unavailable
                        : Accepted,
                    "InvalidClientTokenId" => Rejected,
                    "ServiceUnavailable" => Unavailable,
                    var other => other,
                };
            }));

    private void AddFaktory(int shard, string command, string arguments) =>
        _probes.Add(($"Faktory {command} {arguments}", () => SendFaktoryAsync($"{command} {shard}", $"{command} {arguments}")));

    private async Task<string> SendFaktoryAsync(string key, string line)
    {
        FaktoryClient? connection;
        lock (_connections)
            connection = _connections.GetValueOrDefault(key);
        if (connection is null)
        {
            connection = await FaktoryClient.DialAsync(Client.FaktoryAddress);
            string? hello = await connection.RequestAsync($$"""HELLO {"v":2,"pwdhash":"{{connection.Hash(secret)}}"}""");
            if (hello != "+OK")
            {
                connection.Dispose();
                return FaktoryOutcomeOf(hello);
            }

            lock (_connections)
                _connections.Add(key, connection);
        }

        string outcome = FaktoryOutcomeOf(await connection.RequestAsync(line));
        if (outcome == Rejected)
            Assert.Null(await connection.ReadAsync());
        return outcome;
    }

    private static string FaktoryOutcomeOf(string? response) =>
        response switch
        {
            "-ERR Invalid password" or "-ERR The token has expired or was revoked." => Rejected,
            "$-1" => Unavailable,
            ['+' or '{', ..] => Accepted,
            _ => response?.Contains("retry", StringComparison.Ordinal) == true ? Unavailable : response ?? "closed",
        };
}
