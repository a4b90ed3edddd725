using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The <c>reason</c> and <c>error</c> of the entries in a job's <c>dependencies</c>.</summary>
public sealed class FailedDependencyTests
{
    private static readonly string First = VirtualNode.QueueIn(1, 4);
    private static readonly string Second = VirtualNode.QueueIn(2, 4);
    private static readonly string LongError = new('e', 4096);

    public static TheoryData<int> Shards => [1, 4];

    [Theory]
    [MemberData(nameof(Shards))]
    public Task EarlyAndLateDependentsKeepEveryKindOfFailure(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string failing = node.Enqueue(First, "'maxAttempts':1");
            string[] ids =
            [
                failing,
                node.Enqueue(First, $"'dependsOn':['{failing}']"),
                node.Enqueue(First, "'external':true"),
                node.Enqueue(First, "'external':true,'expireAfterMs':1000"),
                node.Enqueue(First),
                node.Enqueue(First, "'state':'dead','error':'imported'"),
            ];
            string early = Depend(node, ids);
            node.Accepted("nack", node.Lease(First), "'error':'boom'");
            node.Ok($"POST /v1/jobs/{ids[2]}/complete", "{'error':'denied'}");
            node.Ok($"DELETE /v1/jobs/{ids[4]}");
            node.Advance(1000);
            Depend(node, ids);
            string expected =
                $"dead/attempts/boom, dead/dependency/dependency {failing} died, dead/external/denied, dead/expired/, "
                + "cancelled//, dead//imported";
            Assert.Equal(expected, Failures(node.Lease(Second)!));
            node.Ok($"POST /v1/queues/{First}/purge");
            node.Node.Restart();
            Assert.Equal(expected, Failures(node.Lease(Second)!));
            Assert.Equal(expected, Failures(node.Ok($"GET /v1/jobs/{early}/dependencies")));
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AFailureIsShownForAsLongAsItsState(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(First);
            (string running, string waiting) = (Depend(node, id), Depend(node, id));
            node.Accepted("nack", node.Lease(First), "'error':'one','dead':true");
            node.Lease(Second);
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal("dead/nacked/one", Failures(node.Job(running)));
            Assert.EndsWith("//", Failures(node.Job(waiting)), StringComparison.Ordinal);
            node.Accepted("nack", node.Lease(First), "'error':'two','dead':true");
            Assert.Equal("dead/nacked/two", Failures(node.Job(waiting)));
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Accepted("ack", node.Lease(First));
            Assert.Equal(("succeeded//", "succeeded:"), (Failures(node.Job(waiting)), LongJobNode.Outcomes(node.Job(waiting))));
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AnErrorIsStoredOnceAndCountsTowardTheQuotaThatKeepsIt(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            const int Dependents = 100;
            node.Ok($"PUT /v1/quotas/{Second}", "{'maxBytes':10000000}");
            string id = node.Enqueue(First, $"'state':'dead','error':'{LongError}'");
            long stateBytes = node.Node.StateBytes;
            for (int i = 0; i < Dependents; i++)
                Depend(node, id);
            Assert.InRange(node.Node.StateBytes - stateBytes, 0, Dependents * LongError.Length / 2);
            long before = UsedBytes();
            node.Ok($"POST /v1/queues/{First}/purge");
            Assert.Equal(before + LongError.Length, UsedBytes());
            node.Enqueue(Second, "'tags':['stays']");
            long added = UsedBytes() - before - LongError.Length;
            for (int i = 0; i < Dependents; i++)
                node.Accepted("ack", node.Lease(Second));
            node.Ok("POST /v1/jobs/bulk", "{'filter':{'state':['succeeded']},'action':'delete'}");
            Assert.Equal(added, UsedBytes());

            long UsedBytes() => (long)node.Ok($"GET /v1/quotas/{Second}")["used"]!["bytes"]!;
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AnErrorThatDoesNotFitIsOmittedLikeAResult(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string dead = $"'state':'dead','error':'{LongError}'";
            string id = Depend(node, node.Enqueue(First, dead), node.Enqueue(First, dead));
            // The response to a change has room for only 4 KiB.
            JsonNode last = node.Ok($"PATCH /v1/jobs/{id}", "{'priority':1}")["dependencies"]![1]!;
            Assert.Equal((true, null), ((bool?)last["resultOmitted"], last["error"]));
            Assert.Equal(LongError, (string?)node.Ok($"GET /v1/jobs/{id}/dependencies")["dependencies"]![1]!["error"]);
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AWaitThatIsAlreadyOverAlsoClearsTheReasonOfADeadLetter(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string failed = node.Enqueue(First, "'external':true");
            node.Ok($"POST /v1/jobs/{failed}/complete", "{'error':'denied'}");
            node.Ok("PUT /v1/queues/source", $"{{'deadLetterQueue':'{Second}'}}");
            node.Enqueue("source");
            node.Accepted("nack", node.Lease("source"), "'dead':true");
            JsonNode letter = node.Lease(Second)!;
            Assert.Equal("nacked", (string?)node.Job((string)letter["id"]!)["reason"]);
            node.Accepted("release", letter, $"'dependsOn':['{failed}'],'onDependencyFailure':'run'");
            Assert.Null(node.Job((string)letter["id"]!)["reason"]);
        });

    private static string Depend(LongJobNode node, params string[] ids) =>
        node.Enqueue(Second, $"'dependsOn':['{string.Join("','", ids)}'],'onDependencyFailure':'run'");

    private static string Failures(JsonNode job) =>
        string.Join(", ", job["dependencies"]!.AsArray().Select(one => $"{one!["state"]}/{one["reason"]}/{one["error"]}"));
}
