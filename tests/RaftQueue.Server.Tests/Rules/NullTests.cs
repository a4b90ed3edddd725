using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.OpenApi.Reference;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Many serializers write null for an unset field, so null must neither widen a filter nor erase data.</summary>
public sealed class NullTests
{
    public static TheoryData<int> Shards => [1, 4];

    [Theory]
    [MemberData(nameof(Shards))]
    public Task EveryNullCriterionIsRejected(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue("q", "'group':'ada','type':'mail'");
            foreach ((string name, _) in ApiDocument.Root["components"]!["schemas"]!["JobFilter"]!.Members("properties"))
            {
                string other = name == "queue" ? "'type':'mail'" : "'queue':'q'";
                Reply reply = node.Send("POST /v1/jobs/bulk", $"{{'filter':{{{other},'{name}':null}},'action':'cancel'}}");
                Assert.Equal((400, $"/filter/{name}"), (reply.Status, (string?)reply.Json["errors"]?[0]!["pointer"]));
            }

            Assert.Equal("ready", node.State(id));
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task NullKeepsTheResumeStateAndTheProgress(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue("q");
            JsonNode? job = node.Lease("q");
            node.Accepted("extend", job, "'leaseMs':1000,'resumeState':7,'progress':50");
            node.Accepted("extend", job, "'leaseMs':1000,'resumeState':null,'resumeSequence':null,'progress':null");
            Assert.Equal((7, 50), ((int?)node.Job(id)["resumeState"], (int?)node.Job(id)["progress"]));
            node.Accepted("nack", job, "'delayMs':0,'resumeState':null");
            node.Accepted("release", node.Lease("q"), "'resumeState':null");
            Assert.Equal(7, (int?)node.Job(id)["resumeState"]);
            Assert.Null(node.Ok($"PATCH /v1/jobs/{id}", "{'resumeState':null}")["resumeState"]);
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task NullKeepsThePayloadOfARescheduledJob(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue("q", "'payload':7,'priority':3");
            node.Accepted("reschedule", node.Lease("q"), "'delayMs':0,'payload':null,'priority':null");
            Assert.Equal((7, 3), ((int?)node.Job(id)["payload"], (int?)node.Job(id)["priority"]));
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task NullDoesNotConflictWithItsAlternative(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue("q", "'payloadBase64':'AQ==','payload':null");
            Assert.Equal("AQ==", (string?)node.Job(id)["payloadBase64"]);
            node.Accepted("reschedule", node.Lease("q"), "'delayMs':0,'runAt':null,'payload':7,'payloadBase64':null");
            Assert.Equal(7, (int?)node.Job(id)["payload"]);
            string second = node.Enqueue("q", "'payload':8,'payloadBase64':null,'delayMs':1,'runAt':null");
            Assert.Equal(8, (int?)node.Job(second)["payload"]);
            string external = node.Enqueue("q", "'external':true");
            Assert.Equal("dead", (string?)node.Ok($"POST /v1/jobs/{external}/complete", "{'result':null,'error':'no'}")["state"]);
        });
}
