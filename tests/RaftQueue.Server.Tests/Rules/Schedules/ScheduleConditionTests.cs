using RaftQueue.Server.Tests.LongJobs;
using static RaftQueue.Server.Tests.Rules.ScheduleRequests;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Entity tags, conditions and idempotency keys of a schedule's writes.</summary>
public sealed class ScheduleConditionTests
{
    private const string Put = "PUT /v1/schedules/s";
    private const string Delete = "DELETE /v1/schedules/s";
    private const string Hourly = "'everyMs':3600000";

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task ATagChangesOnlyWithTheDefinition(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            List<string> tags = [(string)node.Put(Hourly)["etag"]!];
            node.Advance(LongJobNode.DayMs);
            node.Ok("POST /v1/schedules/s/pause");
            node.Ok("POST /v1/schedules/s/run");
            node.Node.Restart();
            Assert.Equal(tags[0], (string?)node.Put(Hourly)["etag"]);

            foreach (
                (string members, string queue) in new[]
                {
                    ($"{Hourly},'job':{{'type':'t'}}", "$a"),
                    (Hourly, "$a"),
                    (Hourly, "$b"),
                }
            )
            {
                tags.Add((string)node.Put(members, queue)["etag"]!);
                Assert.Equal(tags[^1], TagOf(node));
            }

            node.Send(Delete);
            tags.Add((string)node.Put(Hourly)["etag"]!);
            Assert.Distinct(tags);
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AConditionalPutNeitherOverwritesNorResurrects(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            Assert.Equal(201, node.SendWith(Put, Body("$a"), ("If-None-Match", "*")).Status);
            string tag = TagOf(node);
            Assert.Equal("version_mismatch", node.SendWith(Put, Body("$b"), ("If-None-Match", "*")).Code);
            Assert.Equal(tag, TagOf(node));

            node.Send(Delete);
            Assert.Equal(412, node.SendWith(Put, Body("$a"), ("If-Match", "*")).Status);
            Assert.Equal(412, node.SendWith(Put, Body("$b"), ("If-Match", tag)).Status);
            Assert.Equal(404, node.Send("GET /v1/schedules/s").Status);
        });

    [Theory]
    [InlineData(Put, "{'everyMs':5000,'queue':'$c'}", 200)]
    [InlineData(Delete, null, 204)]
    [InlineData("POST /v1/schedules/s/pause", null, 200)]
    [InlineData("POST /v1/schedules/s/resume", null, 200)]
    [InlineData("POST /v1/schedules/s/run", null, 201)]
    [InlineData("POST /v1/schedules/s/backfill", "{'from':'2027-01-01T00:00:00Z','to':'2027-01-02T00:00:00Z'}", 201)]
    public Task EveryWriteObeysItsConditionAndRepeatsItsFirstResult(string request, string? body, int status) =>
        LongJobNode.RunAsync(3, node =>
        {
            string old = (string)node.Put(Hourly, "$b")["etag"]!;
            string before = node.Put("'cron':'@daily'", "$b").ToJsonString();
            foreach (
                (string, string) condition in new[]
                {
                    ("If-Match", $"\"{old}\""),
                    ("If-Match", "\"other\""),
                    ("If-None-Match", "*"),
                }
            )
                Assert.Equal(412, node.SendWith(request, body, condition).Status);
            Assert.Equal(before, node.Schedule().ToJsonString());

            (string, string)[] headers = [("If-Match", $"\"{TagOf(node)}\""), ("Idempotency-Key", "k")];
            Reply first = node.SendWith(request, body, headers);
            Assert.Equal(status, first.Status);

            // The schedule is now in an earlier shard than the one that has the key.
            (string after, int jobs) = (node.Put(Hourly, "$a").ToJsonString(), node.Fired().Length);
            Reply again = node.SendWith(request, body, headers);
            Assert.Equal((status, first.Text), (again.Status, again.Text));
            Assert.Equal((after, jobs), (node.Schedule().ToJsonString(), node.Fired().Length));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AKeyWithAnotherBodyIsAConflict(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.SendWith(Put, Body("$a"), ("Idempotency-Key", "k"));
            Assert.Equal("idempotency_conflict", node.SendWith(Put, Body("$b"), ("Idempotency-Key", "k")).Code);
        });

    [Theory]
    [InlineData(Put, "If-None-Match", "\"tag\"")]
    [InlineData(Put, "If-Match", "\"a\", \"b\"")]
    [InlineData(Put, "If-Unmodified-Since", "Fri, 15 Jan 2027 08:00:00 GMT")]
    [InlineData("PUT /v1/queues/q", "If-Match", "*")]
    [InlineData("DELETE /v1/limits/l", "If-Match", "*")]
    [InlineData("POST /v1/queues/q/jobs", "If-None-Match", "*")]
    [InlineData("PATCH /v1/jobs/JOB", "If-None-Match", "*")]
    public Task NoWriteIgnoresACondition(string request, string header, string value) => LongJobNode.RunAsync(1, node =>
        {
            request = request.Replace("JOB", node.Enqueue("q"), StringComparison.Ordinal);
            Reply reply = node.SendWith(request, request == Put ? Body("q") : "{}", (header, value));
            Assert.Equal("invalid_request", reply.Code);
            Assert.Contains(header, (string?)reply.Json["detail"], StringComparison.Ordinal);
        });

    private static string Body(string queue) => $"{{{Hourly},'queue':'{queue}'}}";

    private static string TagOf(LongJobNode node) => (string)node.Schedule()["etag"]!;
}
