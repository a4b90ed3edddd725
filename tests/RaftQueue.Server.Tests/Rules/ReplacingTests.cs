using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Tests what a job keeps when it is replaced, or when its payload is changed.</summary>
public sealed class ReplacingTests
{
    private const string Key = "'unique':{'key':'refund','onConflict':'replace'}";
    private const string Event = "'external':true,'unique':{'key':'approval','until':'window','windowMs':60000}";

    private static readonly string Own = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task AReadyJobKeepsItsPositionAtTheSamePriority(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            for (int i = 0; i < 5; i++)
                node.Enqueue(Own);
            var delivered = new List<int>();
            for (int i = 0; i < 14; i++)
            {
                node.Enqueue(Own, $"'payload':{i},{Key}");
                JsonNode job = node.Lease(Own)!;
                node.Accepted("ack", job);
                if (job["payload"] is { } payload)
                    delivered.Add((int)payload);
                else
                    node.Enqueue(Own);
            }

            Assert.Equal([5, 11], delivered);
            string id = node.Enqueue(Own, $"'priority':1,{Key}");
            Assert.Equal(id, (string?)node.Lease(Own)!["id"]);
        });

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public Task AnIdenticalPayloadKeepsTheStateAndTheWait(int shards, bool patches) => LongJobNode.RunAsync(shards, node =>
        {
            (string id, string approval) = AwaitApproval(node);
            SetPayload(node, id, 10, patches);
            Assert.Equal("blocked/dependency", node.State(id));
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':10}");
            JsonNode job = node.Lease(Own)!;
            Assert.Equal(("asked", "succeeded:1 succeeded:10"), ((string?)job["resumeState"], LongJobNode.Outcomes(job)));
        });

    [Theory]
    [InlineData(1, false, false)]
    [InlineData(1, false, true)]
    [InlineData(1, true, false)]
    [InlineData(1, true, true)]
    [InlineData(4, false, false)]
    [InlineData(4, false, true)]
    [InlineData(4, true, false)]
    [InlineData(4, true, true)]
    public Task ADifferentPayloadKeepsOnlyTheOriginalDependencies(int shards, bool patches, bool isApproved) =>
        LongJobNode.RunAsync(shards, node =>
        {
            (string id, string approval) = AwaitApproval(node);
            if (isApproved)
                node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':10}");
            SetPayload(node, id, 9_999, patches, ",'resumeState':null");
            Assert.Equal("ready", node.State(id));
            node.Node.Restart();
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':10}");
            JsonNode job = node.Lease(Own)!;
            Assert.Equal(
                (9_999, null, "succeeded:1"),
                ((int)job["payload"]!, (string?)job["resumeState"], LongJobNode.Outcomes(job))
            );
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ADifferentTypeStartsOverAndMayRepeatTheOriginalDependencies(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            (string id, _) = AwaitApproval(node);
            node.Enqueue(Own, $"'payload':10,'type':'charge','dependsOn':['{node.Job(id)["dependencies"]![0]!["id"]}'],{Key}");
            Assert.Equal(("ready", "succeeded:1"), (node.State(id), LongJobNode.Outcomes(node.Job(id))));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task AJobThatDiedInAWaitStartsOverWithANewPayload(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            (string id, string approval) = AwaitApproval(node);
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'error':'too much'}");
            SetPayload(node, id, 5, patches: true, ",'resumeState':null");
            Assert.Equal("ready", (string?)node.Ok($"POST /v1/jobs/{id}/retry")["state"]);
        });

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public Task AWaitDoesNotAdoptTheEventOfAnEarlierPayload(int shards, bool isApproved) => LongJobNode.RunAsync(shards, node =>
        {
            string wait = $"'dependsOn':['#e'],'then':[{{'queue':'{Own}','ref':'e',{Event}}}]";
            string id = node.Enqueue(Own, $"'payload':10,{Key}");
            string earlier = node.Accepted("release", node.Lease(Own), wait)[0];
            if (isApproved)
                node.Ok($"POST /v1/jobs/{earlier}/complete", "{'result':10}");
            SetPayload(node, id, 9_999, patches: false);
            Assert.Equal("ready", node.State(id));
            Assert.NotEqual(earlier, node.Accepted("release", node.Lease(Own), wait)[0]);
            Assert.Equal(
                ("blocked/dependency", isApproved ? "succeeded" : "cancelled/external"),
                (node.State(id), node.State(earlier))
            );
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ABulkRetrySkipsTheEventOfAnEarlierPayload(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string wait = $"'dependsOn':['#e'],'then':[{{'queue':'{Own}','ref':'e','external':true,'unique':{{'key':'e'}}}}]";
            string id = node.Enqueue(Own, $"'payload':10,{Key}");
            node.Accepted("release", node.Lease(Own), wait);
            SetPayload(node, id, 9_999, patches: false);
            string approval = node.Accepted("release", node.Lease(Own), wait)[0];
            node.Ok("POST /v1/jobs/bulk", "{'all':true,'action':'cancel'}");
            node.Ok("POST /v1/jobs/bulk", "{'action':'retry','filter':{'state':['dead','cancelled']}}");
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':9999}");
            Assert.Equal("succeeded:9999", LongJobNode.Outcomes(node.Lease(Own)!));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ARescheduleWithAPayloadNeedsANewApproval(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string wait = $"'dependsOn':['#e'],'then':[{{'queue':'{Own}','ref':'e',{Event}}}]";
            string id = node.Enqueue(Own, "'payload':10");
            node.Ok($"POST /v1/jobs/{node.Accepted("release", node.Lease(Own), wait)[0]}/complete", "{'result':10}");
            node.Accepted("reschedule", node.Lease(Own), "'delayMs':0,'payload':9999");
            node.Accepted("release", node.Lease(Own), wait);
            Assert.Equal("blocked/dependency", node.State(id));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task OnlyALaterRevisionOfItsParentSupersedesAnEvent(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Own, $"'payload':10,{Key}");
            string Create(string parent, int revision) =>
                node.Enqueue(Other, $"'parent':'{parent}','parentRevision':{revision},{Event}");
            node.Accepted("release", node.Lease(Own));
            string earlier = Create(id, 0);
            Assert.Equal([earlier, earlier], [Create(id, 0), Create(node.Enqueue(Other), 1)]);
            SetPayload(node, id, 9_999, patches: true);
            JsonNode job = node.Lease(Own)!;
            string later = Create(id, (int)job["revision"]!);
            Assert.Equal(later, Create(id, 0));
            Assert.Equal(("cancelled/external", "blocked/external"), (node.State(earlier), node.State(later)));
            Assert.Equal(400, node.Send($"POST /v1/queues/{Own}/jobs", $"{{'parent':'{id}'}}").Status);
            Assert.Equal(400, node.Send($"POST /v1/queues/{Own}/jobs", "{'external':true,'parentRevision':1}").Status);
            Assert.Equal(
                "invalid",
                (string?)node.Call("ack", job, $"'then':[{{'queue':'q','parent':'{id}',{Event}}}]")["status"]
            );
        });

    /// <summary>Creates a refund of 10 that has one dependency from its enqueue, and then waits for an approval.</summary>
    private static (string Id, string Approval) AwaitApproval(LongJobNode node)
    {
        string id = node.Enqueue(Own, $"'payload':10,'dependsOn':['{node.Enqueue(Other)}'],{Key}");
        node.Accepted("ack", node.Lease(Other), "'result':1");
        string approval = node.Enqueue(Other, "'external':true");
        node.Accepted("release", node.Lease(Own), $"'dependsOn':['{approval}'],'resumeState':'asked'");
        return (id, approval);
    }

    private static void SetPayload(LongJobNode node, string id, int payload, bool patches, string patchMembers = "")
    {
        if (patches)
            node.Ok($"PATCH /v1/jobs/{id}", $"{{'payload':{payload}{patchMembers}}}");
        else
            Assert.True((bool)node.Ok($"POST /v1/queues/{Own}/jobs", $"{{'payload':{payload},{Key}}}")["replaced"]!);
    }
}
