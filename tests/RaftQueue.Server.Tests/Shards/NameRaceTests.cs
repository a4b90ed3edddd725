using System.Text.Json.Nodes;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Access;
using RaftQueue.Server.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>Requests for the same schedule or limit overlap, or their node dies, in a cluster with three shards.</summary>
[Trait("Category", "Long")]
public sealed class NameRaceTests
{
    private const int Shards = 3;

    private static readonly string[] s_queues =
    [
        .. Enumerable.Range(0, Shards).Select(shard => VirtualNode.QueueIn(shard, Shards, $"team{shard}.")),
    ];

    [Fact]
    public Task OfTeamsThatCreateTheSameScheduleOnlyOneSucceeds() =>
        RunTrials(
            (node, random, name) =>
            {
                string[] tokens = [.. Enumerable.Range(0, Shards).Select(team => CreateToken(node, name, team))];
                Reply[] replies = Race(node, random, team => PutAsync(node, name, team, tokens[team]));
                Assert.Equal([201, 403, 403], replies.Select(reply => reply.Status).Order());
                int winner = Array.FindIndex(replies, reply => reply.Status == 201);
                Assert.Equal([s_queues[winner]], QueuesOf(node, name));
                Assert.Equal(200, node.Send($"GET /v1/schedules/{name}", token: tokens[winner]).Status);
            }
        );

    [Fact]
    public Task OfCallersThatMayAllWriteOnlyOneCreatesTheSchedule() =>
        RunTrials(
            (node, random, name) =>
            {
                Reply[] replies = Race(node, random, shard => PutAsync(node, name, shard));
                Assert.Equal([200, 200, 201], replies.Select(reply => reply.Status).Order());
                int last = Array.IndexOf(s_queues, Assert.Single(QueuesOf(node, name)));
                Assert.Equal(200, replies[last].Status);
            }
        );

    [Theory]
    [InlineData("If-None-Match", 201)]
    [InlineData("If-Match", 200)]
    public Task OfConcurrentConditionalWritesExactlyOneSucceeds(string header, int status) =>
        RunTrials(
            (node, random, name) =>
            {
                string value = status == 201 ? "*" : (string)node.Complete(PutAsync(node, name, 1)).Json["etag"]!;
                Reply[] replies = Race(node, random, shard =>
                    node.BeginAsync(
                        $"PUT /v1/schedules/{name}",
                        $$"""{"cron":"@hourly","queue":"{{s_queues[shard]}}"}""",
                        headers: (header, value)
                    )
                );
                Assert.Equal([status, 412, 412], replies.Select(reply => reply.Status).Order());
                Assert.Equal([s_queues[Array.FindIndex(replies, reply => reply.Status == status)]], QueuesOf(node, name));
            }
        );

    [Fact]
    public Task ADeletionTakesEffectBeforeOrAfterAMove() =>
        RunTrials(
            (node, random, name) =>
            {
                node.Complete(PutAsync(node, name, 0));
                Reply[] replies = Race(node, random, i =>
                    i == 0 ? PutAsync(node, name, 1) : node.BeginAsync($"DELETE /v1/schedules/{name}")
                );
                int remaining = 1 + replies.Count(reply => reply.Status == 201) - replies.Count(reply => reply.Status == 204);
                Assert.Equal(remaining, QueuesOf(node, name).Length);
            }
        );

    [Fact]
    public Task APauseIsNotLostDuringAMove() =>
        RunTrials(
            (node, random, name) =>
            {
                node.Complete(PutAsync(node, name, 0));
                Reply[] replies = Race(node, random, i =>
                    i == 0 ? node.BeginAsync($"POST /v1/schedules/{name}/pause") : PutAsync(node, name, i)
                );
                Assert.All(replies, reply => Assert.Equal(200, reply.Status));
                Assert.True((bool)node.Ok($"GET /v1/schedules/{name}").Json["paused"]!);
            }
        );

    [Fact]
    public Task ANodeThatDiesDuringConcurrentPutsLeavesAtMostOneSchedule() =>
        RunTrials(
            (node, random, name) =>
            {
                Task<Reply>[] puts = [.. Enumerable.Range(0, Shards).Select(shard => PutAsync(node, name, shard))];
                RunAndRestart(node, random, puts);
                int count = QueuesOf(node, name).Length;
                Assert.InRange(count, Array.Exists(puts, put => put.IsCompleted) ? 1 : 0, 1);
                Assert.Equal(count == 0 ? 201 : 200, node.Complete(PutAsync(node, name, 0)).Status);
            }
        );

    [Fact]
    public Task ANodeThatDiesDuringAMoveLeavesExactlyOneSchedule() =>
        RunTrials(
            (node, random, name) =>
            {
                node.Complete(PutAsync(node, name, 0));
                RunAndRestart(node, random, [PutAsync(node, name, 1)]);
                Assert.Single(QueuesOf(node, name));
            }
        );

    /// <summary>Each node leads one shard, so a command reaches the shard of its own node first.</summary>
    [Fact]
    public async Task ConcurrentChangesOfALimitLeaveTheSameSettingInAllShards()
    {
        await using var cluster = new SecuredCluster(nodes: 2);
        await cluster.InitializeAsync();
        for (int shard = 0; shard < SecuredCluster.Shards; shard++)
        {
            string transfer = $$"""{"shard":{{shard}},"to":{{shard + 1}}}""";
            await Eventually.TrueAsync(async () => await cluster.Admin.OutcomeAsync("POST /v1/cluster/leader", transfer) == "ok");
        }

        for (int trial = 0; trial < TestRuns.Times(10); trial++)
        {
            string name = $"trial{trial}";
            Reply[] replies = await Task.WhenAll(
                Enumerable
                    .Range(1, 2)
                    .Select(id => cluster.AdminAt(id).RepeatAsync($"PUT /v1/limits/{name}", $$"""{"concurrency":{{id}}}"""))
            );
            Assert.InRange(replies.Count(reply => reply.Status == 201), 0, 1);
            ReadOutcome[] copies = [];
            await Eventually.TrueAsync(async () =>
            {
                copies = await Task.WhenAll(
                    cluster.HostOf(1).Node.Shards.Select(shard => ReadLimitAsync(cluster.HostOf(1).Node, shard, name))
                );
                return Array.TrueForAll(copies, copy => copy.Found);
            });
            Assert.Equal(copies[0].Result.ToArray(), copies[1].Result.ToArray());
        }
    }

    [Fact]
    public Task ANodeThatDiesWhileItChangesALimitLeavesTheSameSettingInAllShards() =>
        RunTrials(
            (node, random, name) =>
            {
                node.Complete(PutLimitAsync(node, name, concurrency: 1));
                RunAndRestart(node, random, [PutLimitAsync(node, name, concurrency: 2)]);
                AssertLimitAppliesEverywhere(node, name);
            }
        );

    private static Task RunTrials(Action<VirtualNode, SplitMix64, string> trial) =>
        Task.Run(() =>
        {
            using var node = new VirtualNode(Shards);
            for (int seed = 0; seed < TestRuns.Times(20); seed++)
                trial(node, new SplitMix64((ulong)seed), $"trial{seed}");
        });

    /// <summary>Starts three requests, with a few iterations of the node's loops between them, and completes them.</summary>
    private static Reply[] Race(VirtualNode node, SplitMix64 random, Func<int, Task<Reply>> begin)
    {
        var requests = new Task<Reply>[Shards];
        int first = (int)random.NextBelow(Shards);
        for (int i = first; i < first + Shards; i++)
        {
            requests[i % Shards] = begin(i % Shards);
            for (long steps = random.NextBelow(12); steps > 0; steps--)
                node.Time.Step();
        }

        return node.Complete(Task.WhenAll(requests));
    }

    /// <summary>Kills the node after a random number of writes to its log, or when the requests have completed.</summary>
    private static void RunAndRestart(VirtualNode node, SplitMix64 random, Task<Reply>[] requests)
    {
        long syncs = node.Syncs + random.NextBelow(5);
        node.Time.RunUntil(() => node.Syncs >= syncs || Array.TrueForAll(requests, one => one.IsCompleted));
        node.Restart();
    }

    private static void AssertLimitAppliesEverywhere(VirtualNode node, string name)
    {
        int concurrency = (int)node.Ok($"GET /v1/limits/{name}").Json["concurrency"]!;
        for (int shard = 0; shard < Shards; shard++)
        {
            string queue = VirtualNode.QueueIn(shard, Shards, $"{name}.");
            for (int i = 0; i <= concurrency; i++)
                node.Ok($"POST /v1/queues/{queue}/jobs", $$"""{"limits":["{{name}}"]}""");
            JsonNode leased = node.Ok("POST /v1/leases", $$"""{"queues":["{{queue}}"],"maxJobs":9}""").Json;
            Assert.Equal(concurrency, leased["jobs"]!.AsArray().Count);
        }
    }

    private static Task<ReadOutcome> ReadLimitAsync(Node node, ShardId shard, string name) =>
        node.ReadAsync(shard, ReadConsistency.Linearizable, Encoding.UTF8.GetBytes(name), static (store, wanted, into) =>
                store.TryWriteLimit(wanted, new MessagePackWriter(into))
            )
            .AsTask();

    private static string CreateToken(VirtualNode node, string name, int team) =>
        (string)
            node.Ok(
                "POST /v1/tokens",
                $$"""{"name":"{{name}}.{{team}}","roles":["operate","read"],"queues":["team{{team}}.*","{{name}}"]}"""
            ).Json["token"]!;

    private static Task<Reply> PutAsync(VirtualNode node, string name, int shard, string token = VirtualNode.AdminToken) =>
        node.BeginAsync($"PUT /v1/schedules/{name}", $$$"""{"cron":"@daily","queue":"{{{s_queues[shard]}}}","job":{}}""", token);

    private static Task<Reply> PutLimitAsync(VirtualNode node, string name, int concurrency) =>
        node.BeginAsync($"PUT /v1/limits/{name}", $$"""{"concurrency":{{concurrency}},"scope":"shard"}""");

    /// <summary>Returns the queue of every copy of the schedule.</summary>
    private static string[] QueuesOf(VirtualNode node, string name) =>
        [
            .. node.Ok("GET /v1/schedules?limit=1000").Json["schedules"]!
                .AsArray()
                .Where(schedule => (string?)schedule!["name"] == name)
                .Select(schedule => (string)schedule!["queue"]!),
        ];
}
