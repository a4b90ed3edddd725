using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A resume state with <c>progressed</c> resets the failures that <c>maxAttempts</c> and the backoff count.</summary>
public sealed class ProgressTests
{
    private const string Progress = "'resumeState':1,'progressed':true";
    private const string AtOnce = "'delayMs':0";

    private static readonly string Queue = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);

    public static TheoryData<int> Shards => [1, 4];

    [Theory, MemberData(nameof(Shards))]
    public Task ACursorJobSurvivesAFailureEveryHundredRows(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Queue);
            for (int row = 99; row < 3_000; row += 100)
            {
                node.Accepted("nack", node.Lease(Queue), $"'resumeState':{row},'progressed':true");
                node.Advance(6_001); // The longest backoff after a first failure.
            }

            node.Node.Restart();
            JsonNode? last = node.Lease(Queue);
            Assert.Equal("leased 31 1", Counters(last));
            node.Accepted("ack", last);
            Assert.Equal("succeeded 31 1", Counters(node.Job(id)));
        });

    [Fact]
    public Task AProgressSequenceOrdersReportsAndNeedsOne() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue(Queue);
            JsonNode? job = node.Lease(Queue);
            node.Accepted("extend", job, "'leaseMs':1000,'progress':20,'progressSequence':2");
            node.Node.Restart();
            node.Accepted("extend", job, "'leaseMs':1000,'progress':10,'progressSequence':1");
            Assert.Equal(20, (int?)node.Job(id)["progress"]);
            foreach (string invalid in (string[])["'progressSequence':3", "'progress':1,'progressSequence':-1"])
                Assert.Equal("/progressSequence", (string?)node.Call("extend", job, "'leaseMs':1000," + invalid)["pointer"]);
        });

    [Theory, MemberData(nameof(Shards))]
    public Task OnlyAnAcceptedWriteWithProgressResetsTheFailures(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Queue, "'maxAttempts':2");
            JsonNode? job = node.Lease(Queue);
            Assert.Equal("leased 1 0", Counters(job));
            node.Accepted("nack", job, AtOnce);
            job = node.Lease(Queue);
            Assert.Equal("invalid", (string?)node.Call("extend", job, "'leaseMs':1000,'progressed':true")["status"]);
            node.Accepted("extend", job, "'leaseMs':1000,'resumeState':2,'resumeSequence':2");
            node.Accepted("extend", job, $"'leaseMs':1000,{Progress},'resumeSequence':1");
            Assert.Equal("leased 2 1", Counters(node.Job(id)));
            node.Accepted("extend", job, $"'leaseMs':1000,{Progress}");
            node.Advance(2_000);
            Assert.Equal("scheduled 2 1", Counters(node.Job(id)));
            node.Advance(6_001);
            node.Accepted("release", node.Lease(Queue), Progress);
            Assert.Equal("ready 2 0", Counters(node.Job(id)));
            node.Accepted("nack", node.Lease(Queue), AtOnce);
            node.Accepted("nack", node.Lease(Queue), "'resumeState':3");
            Assert.Equal("dead 4 2", Counters(node.Job(id)));

            Assert.Equal("ready 0 0", Counters(node.Ok($"POST /v1/jobs/{id}/retry")));
            node.Ok($"PATCH /v1/jobs/{id}", "{'resumeState':null}");
            node.Ok($"PATCH /v1/queues/{Queue}", $"{{'deadLetterQueue':'{Other}'}}");
            node.Accepted("nack", node.Lease(Queue), AtOnce);
            node.Accepted("nack", node.Lease(Queue));
            Assert.Equal("leased 1 0", Counters(node.Lease(Other)));
        });

    [Theory, MemberData(nameof(Shards))]
    [Trait("Category", "Long")]
    public Task TheFailuresAreResetAThousandTimesAndOnlyTheDeathHasFollowUps(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Queue, "'maxAttempts':2");
            // The first attempt has no failure to reset, and the last one has no reset left.
            for (int attempt = 1; attempt <= 1_002; attempt++)
                node.Accepted("nack", node.Lease(Queue), $"{AtOnce},{Progress},{IfDead(attempt)}");
            Assert.Equal("dead 1002 2", Counters(node.Job(id)));
            Assert.Equal(1_002, (int?)node.Lease(Other)!["payload"]);
        });

    [Theory, MemberData(nameof(Shards))]
    public Task ACancelledJobDoesNotEnqueueTheJobsForItsDeath(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Queue);
            JsonNode? job = node.Lease(Queue);
            node.Ok($"DELETE /v1/jobs/{id}");
            node.Accepted("nack", job, $"'dead':true,{IfDead(1)}");
            Assert.Equal("cancelled 1 0", Counters(node.Job(id)));
            Assert.Null(node.Lease(Other));
        });

    [Fact]
    public Task ARemovedJobThatHoldsItsKeyHasNoFailures() => LongJobNode.RunAsync(1, node =>
        {
            const string Job = "'keepMs':0,'unique':{'key':'k','until':'window','windowMs':60000}";
            node.Enqueue(Queue, Job);
            node.Accepted("ack", node.Lease(Queue));
            node.Advance(1_000);
            Assert.Equal("succeeded 1 0", Counters(node.Ok($"POST /v1/queues/{Queue}/jobs", $"{{{Job}}}")));
        });

    private static string IfDead(int payload) => $"'thenOnlyIfDead':true,'then':[{{'queue':'{Other}','payload':{payload}}}]";

    private static string Counters(JsonNode? job) => $"{job?["state"]} {job?["attempt"]} {job?["failures"]}";
}
