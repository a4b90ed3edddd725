using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http.Access;

public sealed partial class TeamIsolationTests
{
    /// <summary>
    /// A node with two shards and two teams. The team blue has jobs in every state and a schedule, all of which contain
    /// <see cref="Marker"/>. The team red has every role but admin on its own queues.
    /// </summary>
    public sealed class Teams : IAsyncLifetime
    {
        public const string Marker = "classified";
        public const string Admin = "an-admin-token-for-tests";
        public const string Worker = "shared-name";
        public const long LongMs = 3_600_000;

        private const int Shards = 2;

        private readonly TestNode _node = new(
            new Dictionary<string, string?>
            {
                ["RaftQueue:Shards"] = $"{Shards}",
                ["RaftQueue:AdminToken"] = Admin,
                ["RaftQueue:Faktory"] = "127.0.0.1:0",
            }
        );

        private int _names;

        public string Red { get; private set; } = "";

        /// <summary>Blue's queue, which is in shard 1.</summary>
        public string Queue { get; private set; } = "";

        /// <summary>The ids of blue's succeeded, dead, leased, scheduled and ready jobs.</summary>
        public List<string> Jobs { get; } = [];

        /// <summary>A job of blue that has been removed, but whose result is retained for a dependent.</summary>
        public string RemovedJob { get; private set; } = "";

        public string LeaseToken { get; private set; } = "";

        public string InitialState { get; private set; } = "";

        public HttpClient Http => _node.Http;

        public async Task InitializeAsync()
        {
            await _node.InitializeAsync();
            Red = await TokenAsync("read", "enqueue", "work", "operate");
            Queue = NewQueue(1, $"blue-{Marker}");
            Jobs.Add(await EnqueueAsync(Admin, Queue, new { payload = Marker }));
            await OkAsync(Admin, "POST /v1/leases/ack", Acks(await LeaseAsync(Admin, Queue), Marker));
            Jobs.Add(await EnqueueAsync(Admin, Queue, new { payload = Marker }));
            var nack = new
            {
                token = await LeaseAsync(Admin, Queue),
                error = Marker,
                dead = true,
            };
            await OkAsync(Admin, "POST /v1/leases/nack", new { nacks = new[] { nack } });
            Jobs.Add(await EnqueueAsync(Admin, Queue, new { payload = Marker }));
            LeaseToken = await LeaseAsync(Admin, Queue);
            RemovedJob = await EnqueueAsync(Admin, Queue, new { keepMs = 0 });
            Jobs.Add(await EnqueueAsync(Admin, Queue, new { dependsOn = new[] { RemovedJob }, delayMs = LongMs }));
            await OkAsync(Admin, "POST /v1/leases/ack", Acks(await LeaseAsync(Admin, Queue), Marker));
            await Eventually.TrueAsync(async () => (await SendAsync(Admin, $"GET /v1/jobs/{RemovedJob}")).Status == 404);
            Jobs.Add(await EnqueueAsync(Admin, Queue, SharedNames(Marker)));
            await OkAsync(Admin, "PUT /v1/schedules/nightly", Schedule(Queue, new { payload = Marker }));
            InitialState = await ReadStateAsync();
        }

        public Task DisposeAsync() => _node.DisposeAsync();

        /// <summary>Returns the jobs, the queue and the schedule of blue, without the members that change with time.</summary>
        public async Task<string> ReadStateAsync()
        {
            JsonNode queue = await OkAsync(Admin, $"GET /v1/queues/{Queue}");
            queue.AsObject().Remove("oldestReadyAgeMs");
            JsonNode jobs = await OkAsync(Admin, $"GET /v1/jobs?queue={Queue}");
            return $"{queue}{jobs}{await OkAsync(Admin, "GET /v1/schedules/nightly")}";
        }

        public string NewQueue(int shard, string prefix = "red", string suffix = "")
        {
            string name;
            do name = $"{prefix}-{++_names}{suffix}";
            while (QueueName.ShardOf(Encoding.ASCII.GetBytes(name), Shards).Value != shard);
            return name;
        }

        /// <summary>Creates a token for red's queues. Only the token with several roles may read payloads.</summary>
        public async Task<string> TokenAsync(params string[] roles)
        {
            var token = new
            {
                name = $"token-{++_names}",
                roles,
                queues = List("red-*"),
                payloads = roles.Length > 1,
            };
            return (string)(await OkAsync(Admin, "POST /v1/tokens", token))["token"]!;
        }

        public async Task<string> EnqueueAsync(string token, string queue, object job) =>
            (string)(await OkAsync(token, $"POST /v1/queues/{queue}/jobs", job))["id"]!;

        public async Task<string> LeaseAsync(string token, string queue)
        {
            var request = new
            {
                queues = List(queue),
                leaseMs = LongMs,
                worker = Worker,
            };
            return (string)(await OkAsync(token, "POST /v1/leases", request))["jobs"]![0]!["lease"]!["token"]!;
        }

        public async Task<JsonNode> OkAsync(string token, string request, object? body = null)
        {
            Reply reply = await SendAsync(token, request, body);
            Assert.True(reply.Status < 300, $"{request}: {reply.Text}");
            return reply.Body.Length > 0 ? reply.Json : new JsonObject();
        }

        /// <summary>
        /// Sends a request such as <c>GET /v1/jobs</c>. Unless the caller is the administrator, the response must not contain the
        /// marker, except where it repeats the name of blue's queue from the request.
        /// </summary>
        public async Task<Reply> SendAsync(string token, string request, object? body = null)
        {
            string[] parts = request.Split(' ');
            string json = JsonSerializer.Serialize(body);
            Reply reply = await Http.SendAsync(
                new HttpMethod(parts[0]),
                parts[1],
                body is null ? null : Encoding.UTF8.GetBytes(json),
                "application/json",
                ("Authorization", $"Bearer {token}")
            );
            if (token != Admin)
                AssertNoMarker(request + json, reply.Text);
            return reply;
        }

        public async Task<Reply> SqsAsync(string token, string action, object body, string path = "/")
        {
            string json = JsonSerializer.Serialize(body);
            // The node's own client would validate the response against the OpenAPI document, which does not describe SQS.
            using var http = new HttpClient { BaseAddress = Http.BaseAddress };
            Reply reply = await http.SendAsync(
                HttpMethod.Post,
                path,
                Encoding.UTF8.GetBytes(json),
                "application/x-amz-json-1.0",
                ("Authorization", $"AWS4-HMAC-SHA256 Credential={token}/20260101/x/sqs/aws4_request, Signature=0"),
                ("X-Amz-Target", $"AmazonSQS.{action}")
            );
            AssertNoMarker(json, reply.Text);
            return reply;
        }

        /// <summary>Signs in as red under the name of blue's worker, and returns the first line of each response.</summary>
        public async Task<List<string>> FaktoryAsync(params string[] commands)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(System.Net.IPEndPoint.Parse(_node.Host.FaktoryAddress!));
            using var reader = new StreamReader(client.GetStream());
            string salt = (string)JsonNode.Parse((await reader.ReadLineAsync())!["+HI ".Length..])!["s"]!;
            var hello = new { wid = Worker, pwdhash = Convert.ToHexStringLower(TokenSecret.FaktoryProof(Red, salt)) };
            var responses = new List<string>();
            foreach (string command in commands.Prepend($"HELLO {JsonSerializer.Serialize(hello)}"))
            {
                await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(command + "\r\n"));
                string line = (await reader.ReadLineAsync())!;
                responses.Add(line);
                AssertNoMarker(command, line is ['$', not '-', ..] ? (await reader.ReadLineAsync())! : line);
            }

            Assert.Equal("+OK", responses[0]);
            return responses[1..];
        }

        private void AssertNoMarker(string request, string response) =>
            Assert.DoesNotContain(
                Marker,
                request.Contains(Queue, StringComparison.Ordinal)
                    ? response.Replace(Queue, "", StringComparison.Ordinal)
                    : response,
                StringComparison.Ordinal
            );
    }

    private static T[] List<T>(params T[] items) => items;

    private static object Acks(string token, string? result = null, object[]? then = null) =>
        new
        {
            acks = List(
                new
                {
                    token,
                    result,
                    then,
                }
            ),
        };

    private static object Schedule(string queue, object job) =>
        new
        {
            queue,
            everyMs = Teams.LongMs,
            job,
        };

    /// <summary>Returns a job with the unique key, group and tag that both teams use.</summary>
    private static object SharedNames(string payload) =>
        new
        {
            payload,
            unique = new { key = "key", onConflict = "replace" },
            group = "group",
            tags = List("tag"),
        };

    private static string Url(string queue) => $"http://localhost/000000000000/{queue}";

    private static string Arn(string queue) => $"arn:aws:sqs:us-east-1:000000000000:{queue}";
}
