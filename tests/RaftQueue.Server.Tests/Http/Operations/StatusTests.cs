using System.Diagnostics.Metrics;
using System.Text.Json.Nodes;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests how a node reports its status in <c>GET /v1/cluster</c>, <c>GET /v1/throughput</c> and <c>/metrics</c>, including page
/// repairs and a state that differs from other voters' (<c>inDoubt</c>).
/// </summary>
public sealed class StatusTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public void TheClusterReplyShowsRepairAndInDoubtState()
    {
        var repair = new RepairStatus("fetching", new NodeId(3), 7, 9, 28_672);
        JsonNode shard = Cluster(Status(repair, inDoubt: true))["shards"]![0]!;
        Assert.True(shard["inDoubt"]!.GetValue<bool>());
        Assert.True(shard["logIncomplete"]!.GetValue<bool>());
        Assert.Equal(
            """{"phase":"fetching","from":3,"pagesDone":7,"pagesNeeded":9,"bytes":28672}""",
            shard["repair"]!.ToJsonString()
        );
        Assert.Equal(40, shard["pages"]!["repairedPages"]!.GetValue<long>());

        JsonNode waiting = Cluster(Status(repair with { Phase = "waiting", From = NodeId.None }, inDoubt: false))["shards"]![0]!;
        Assert.Equal("""{"phase":"waiting","pagesDone":7,"pagesNeeded":9,"bytes":28672}""", waiting["repair"]!.ToJsonString());
        Assert.Null(waiting["inDoubt"]);
        Assert.Null(waiting["logIncomplete"]);
        Assert.Null(Cluster(Status(null, inDoubt: false))["shards"]![0]!["repair"]);
    }

    [Fact]
    public void TheMetricsShowRepairAndInDoubtState()
    {
        Dictionary<string, double> measured = Measure(
            Status(new RepairStatus("fetching", new NodeId(3), 7, 9, 28_672), inDoubt: true)
        );
        Assert.Equal(1, measured["raftqueue.shard.in_doubt shard=2"]);
        Assert.Equal(2, measured["raftqueue.corrupt_pages shard=2"]);
        Assert.Equal(40, measured["raftqueue.repaired_pages shard=2"]);
        Assert.Equal(12, measured["raftqueue.shard.applied_index shard=2"]);
        Assert.Equal(0, measured["raftqueue.transfer.pages_needed shard=2"]);
        Dictionary<string, double> healthy = Measure(Status(null, inDoubt: false));
        Assert.Equal(0, healthy["raftqueue.shard.in_doubt shard=2"]);
        Assert.Equal(0, healthy["raftqueue.corrupt_pages shard=2"]);
    }

    [Theory]
    [InlineData("follower", 4)]
    [InlineData("leader", 2)]
    public void OnlyVotersThatRespondAreReachable(string role, int reachable)
    {
        var healthy = new MemberStatus(new NodeId(1), "", IsVoter: true, new LogIndex(15), LagMs: 0, Reachable: true);
        MemberStatus[] members =
        [
            healthy,
            healthy with
            {
                LagMs = NodeMetrics.MaxSilenceMs,
            },
            healthy with
            {
                LagMs = NodeMetrics.MaxSilenceMs + 1,
            },
            healthy with
            {
                MatchIndex = LogIndex.Zero,
            },
            healthy with
            {
                Reachable = false,
            },
            healthy with
            {
                Problem = NodeProblem.DiskStalled,
            },
            healthy with
            {
                IsVoter = false,
            },
        ];
        NodeStatus status = Status(null, inDoubt: false);
        Dictionary<string, double> measured = Measure(
            status with
            {
                Shards = [status.Shards[0] with { Role = role, Members = members }],
            }
        );
        Assert.Equal(6, measured["raftqueue.shard.voters shard=2"]);
        Assert.Equal(reachable, measured["raftqueue.shard.voters_reachable shard=2"]);
    }

    [Fact]
    public void AnUnhealthyMemberIsNamedWithItsReason()
    {
        var healthy = new MemberStatus(new NodeId(7), "", IsVoter: true, new LogIndex(15), LagMs: 0, Reachable: true);
        MemberStatus stalled = healthy with { Id = new NodeId(8), Problem = NodeProblem.DiskStalled, Reconnections = 4 };
        NodeStatus status = Status(null, inDoubt: false);
        status = status with { Shards = [status.Shards[0] with { Members = [healthy, stalled], LeaderChanges = 3 }] };

        JsonArray members = Cluster(status)["shards"]![0]!["members"]!.AsArray();
        Assert.Equal([null, "disk_stalled"], members.Select(member => (string?)member!["problem"]));
        Dictionary<string, double> measured = Measure(status);
        Assert.Equal(1, measured["raftqueue.member.problem node_id=8 reason=disk_stalled"]);
        Assert.Equal(0, measured["raftqueue.member.problem node_id=8 reason=behind"]);
        Assert.Equal(0, measured["raftqueue.member.problem node_id=7 reason=disk_stalled"]);
        Assert.Equal(4, measured["raftqueue.peer.reconnections node_id=8"]);
        Assert.Equal(3, measured["raftqueue.shard.leader_changes shard=2"]);
    }

    [Fact]
    public void TheMetricsShowAMissingLeaderAndOverdueWork()
    {
        NodeStatus status = Status(null, inDoubt: false);
        Assert.Equal(1, Measure(status)["raftqueue.shard.has_leader shard=2"]);
        ShardStatus stalled = status.Shards[0] with { Leader = NodeId.None, TimerOverdueMs = 1_500, ScheduleOverdueMs = 2_500 };
        Dictionary<string, double> measured = Measure(status with { Shards = [stalled] });
        Assert.Equal(0, measured["raftqueue.shard.has_leader shard=2"]);
        Assert.Equal(1.5, measured["raftqueue.timer.overdue shard=2"]);
        Assert.Equal(2.5, measured["raftqueue.schedule.overdue shard=2"]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ThroughputIncludesTheJobsOfDeletedQueues()
    {
        await node.Http.PostAsync("/v1/queues/gone/jobs", """{"jobs":[{},{},{},{},{},{},{}]}""");
        Assert.Equal(204, (await node.Http.SendAsync(HttpMethod.Delete, "/v1/queues/gone?force=true", null, null)).Status);
        Reply reply;
        do
        {
            // Throughput is reported only for completed intervals, so poll until the current one has ended.
            await Task.Delay(100);
            reply = await node.Http.GetReplyAsync("/v1/throughput");
        } while (Counts("enqueued").Sum() < 7);

        Assert.Matches("^20.*T.*:.*:.*[05]\\.000Z$", reply.Json["from"]!.GetValue<string>());
        Assert.Equal(5_000, reply.Json["stepMs"]!.GetValue<int>());
        Assert.Equal(Counts("enqueued").Select(_ => 0), Counts("succeeded"));
        Assert.Equal(Counts("enqueued").Select(_ => 0), Counts("failed"));

        int[] Counts(string name) => [.. reply.Json[name]!.AsArray().Select(count => count!.GetValue<int>())];
    }

    [Fact]
    public void TheLongestLoopTurnIsReportedInTheClusterReplyAndTheMetrics()
    {
        NodeStatus status = Status(null, inDoubt: false);
        Assert.Equal("""[{"name":"apply","longestTurnUs":312009}]""", Cluster(status)["loops"]!.ToJsonString());
        Assert.Equal(0.312009, Measure(status)["raftqueue.loop.longest_turn loop=apply"]);
    }

    private static Dictionary<string, double> Measure(NodeStatus status)
    {
        using var meter = new Meter("test");
        NodeMetrics.Add(meter, () => status);
        var measured = new Dictionary<string, double>();
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<double>(
            (instrument, value, tags, _) =>
                measured[$"{instrument.Name} {string.Join(' ', tags.ToArray().Select(tag => $"{tag.Key}={tag.Value}"))}"] = value
        );
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter)
                listener.EnableMeasurementEvents(instrument);
        };
        listener.Start();
        listener.RecordObservableInstruments();
        return measured;
    }

    private static JsonNode Cluster(NodeStatus status) =>
        JsonNode.Parse(
            JsonReply.Write(
                ClusterEndpoints.Describe(
                    status,
                    status.Shards.ToDictionary(shard => shard.Id.Value, _ => ((LogIndex, ulong)?)null),
                    "quorum-fsync"
                )
            )
        )!;

    private static NodeStatus Status(RepairStatus? repair, bool inDoubt) =>
        new(
            "test",
            new NodeId(1),
            default,
            [
                new ShardStatus(
                    new ShardId(2),
                    "follower",
                    new Term(3),
                    new NodeId(2),
                    new LogIndex(14),
                    new LogIndex(12),
                    new LogIndex(15),
                    new LogIndex(12),
                    7,
                    default,
                    new CheckpointStatus(new LogIndex(10), 0, 0, 0, 0, 0, 40),
                    [],
                    null,
                    repair,
                    inDoubt,
                    IsLogIncomplete: inDoubt
                ),
            ],
            [new LoopStatus("apply", 312_009)]
        );
}
