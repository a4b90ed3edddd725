using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.LongJobs;

public sealed class TreeTests
{
    private static readonly string Local = VirtualNode.QueueIn(1, 4);
    private static readonly string Remote = VirtualNode.QueueIn(2, 4);

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ATreeHasChildrenAndOwnEventsButNoFollowUpsOrSharedEvents(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string root = node.Enqueue(Local);
            string followUp = node.Accepted("release", node.Lease(Local), $"'then':[{{'queue':'{Local}','delayMs':9000}}]")[0];
            string[] files = FanOut(node, 4);
            string[] rows = FanOut(node, 2);
            string awaited = node.Enqueue(Remote, $"'external':true,'parent':'{files[1]}'");
            string unawaited = node.Enqueue(Remote, $"'external':true,'parent':'{files[1]}'");
            string shared = node.Enqueue(Local, "'external':true");
            string dependent = node.Enqueue(Remote, $"'dependsOn':['{root}'],'onDependencyFailure':'run'");
            node.Accepted("release", node.Lease(Local), $"'dependsOn':['{awaited}','{shared}'],'onDependencyFailure':'run'");
            node.Accepted("ack", node.Lease(Local));
            JsonNode? running = node.Lease(Local);
            string[] tree = [root, .. files, .. rows, awaited, unawaited];
            Assert.Equal(tree.Order(), List(node, $"tree={root}&limit=2").Order());
            Assert.Equal([files[0], .. rows], List(node, $"tree={files[0]}"));
            Assert.Equal([awaited, unawaited], List(node, $"tree={root}&queue={Remote}"));

            Assert.Equal("done 8 0", Cancel(node, root));
            node.Accepted("release", running, Children(1));
            Assert.Equal(tree.Except([files[2]]).Order(), List(node, "state=cancelled").Order());
            Assert.Equal(
                ["scheduled", "blocked/external", "ready"],
                [node.State(followUp), node.State(shared), node.State(dependent)]
            );
            Assert.Null(node.Lease(Local));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task ItReachesTheJobsBelowAFinishedOne(bool areRemovedAtOnce) => LongJobNode.RunAsync(1, node =>
        {
            string root = node.Enqueue(Local);
            string[] files = FanOut(node, 2);
            FanOut(node, 3);
            FanOut(node, 3);
            if (areRemovedAtOnce)
                node.Ok($"PUT /v1/queues/{Local}", "{'keepFinished':0}");
            else
                Array.ForEach([root, files[0]], id => node.Ok($"DELETE /v1/jobs/{id}"));
            Assert.Equal(areRemovedAtOnce ? "done 9 0" : "done 7 0", Cancel(node, root));
            Assert.Null(node.Lease(Local));
        });

    [Fact]
    public Task ARedriveDoesNotReviveACancelledTree() => LongJobNode.RunAsync(1, node =>
        {
            string root = node.Enqueue(Local);
            string child = node.Accepted(
                "release",
                node.Lease(Local),
                $"'dependsOn':['#a'],'then':[{{'queue':'{Local}','ref':'a'}}]"
            )[0];
            node.Accepted("nack", node.Lease(Local), "'dead':true");
            Assert.Equal("dead/dependency", node.State(root));
            Assert.Equal("done 2 0", Cancel(node, root));
            node.Ok($"POST /v1/queues/{Local}/redrive");
            Assert.Null(node.Lease(Local));
            Assert.Null(node.Job(child)["movedTo"]);
            node.Ok($"POST /v1/jobs/{child}/retry");
            node.Accepted("ack", node.Lease(Local));
            Assert.Equal("cancelled", node.State(root));
        });

    [Fact]
    public Task ManyEventsInAnotherShardTakeSeveralMessages() => LongJobNode.RunAsync(4, node =>
        {
            string root = node.Enqueue(Local);
            string events = string.Join(',', Enumerable.Repeat($"{{'external':true,'parent':'{root}'}}", 1_000));
            for (int i = 0; i < 5; i++)
                node.Enqueue(Remote, $"'jobs':[{events}]");
            Assert.Equal(5_001, List(node, $"tree={root}&limit=1000").Count);
            Assert.Equal("done 5001 0", Cancel(node, root));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ARestrictedTokenSkipsForeignJobs(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string root = node.Enqueue(Local);
            string[] children = FanOut(node, 2);
            string foreign = node.Enqueue(Remote, $"'external':true,'parent':'{root}'");
            string token = node.Token($"'roles':['read','operate'],'queues':['{Local}']");
            Assert.Equal([root, .. children], List(node, $"tree={root}", token));
            Assert.Equal("forbidden", Cancel(node, foreign, token));
            Assert.Equal("""done 3 1{"forbidden":1}""", Cancel(node, root, token));
            Assert.Equal("blocked/external", node.State(foreign));
        });

    [Fact]
    public Task OnlyACancelOfAnExistingJobAcceptsTheFilter() => LongJobNode.RunAsync(1, node =>
        {
            string root = node.Enqueue(Local);
            foreach (string action in (string[])["'retry'", "'delete'", "'move','to':'other'"])
                Assert.Equal(
                    ["/filter/tree"],
                    node.Send("POST /v1/jobs/bulk", $"{{'action':{action},'filter':{{'tree':'{root}'}}}}").Pointers
                );
            node.Ok($"POST /v1/queues/{Local}/purge");
            Assert.Equal("job_not_found", Cancel(node, root));
            Assert.Empty(List(node, $"tree={root}"));
        });

    private static string Children(int count) =>
        $"'onDependencyFailure':'run','dependsOn':[{string.Join(',', Enumerable.Range(0, count).Select(i => $"'#c{i}'"))}],"
        + $"'then':[{string.Join(',', Enumerable.Range(0, count).Select(i => $"{{'queue':'{Local}','ref':'c{i}'}}"))}]";

    private static string[] FanOut(LongJobNode node, int count) => node.Accepted("release", node.Lease(Local), Children(count));

    /// <summary>Returns the code of a rejection, or the operation's state and its numbers of changed and skipped jobs.</summary>
    private static string Cancel(LongJobNode node, string root, string token = VirtualNode.AdminToken)
    {
        Reply reply = node.Send("POST /v1/jobs/bulk", $"{{'action':'cancel','filter':{{'tree':'{root}'}}}}", token);
        if (reply.Code is { } code)
            return code;
        JsonNode operation = node.Ok($"GET /v1/operations/{reply.Json["operation"]}");
        return $"{operation["state"]} {operation["changed"]} {operation["skipped"]}{operation["skippedBy"]?.ToJsonString()}";
    }

    private static List<string> List(LongJobNode node, string query, string token = VirtualNode.AdminToken)
    {
        List<string> ids = [];
        for (string? cursor = ""; cursor is not null; )
        {
            JsonNode page = node.Send($"GET /v1/jobs?fields=&{query}{cursor}", token: token).Json;
            ids.AddRange(page["jobs"]!.AsArray().Select(job => (string)job!["id"]!));
            cursor = page["next"] is { } next ? $"&cursor={next}" : null;
        }

        return ids;
    }
}
