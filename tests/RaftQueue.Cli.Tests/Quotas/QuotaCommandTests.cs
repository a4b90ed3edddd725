using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests <c>raftqueue quotas</c>, and the commands that meet a full quota, on three real nodes.</summary>
[Trait("Category", "Long")]
public sealed class QuotaCommandTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task AQuotaIsSetEnforcedChangedAndDeleted()
    {
        Assert.Equal(
            "team-*: queues 0 of 1 (0%), size 0 B of 1.5 MiB (0%)",
            (await cluster.CommandAsync("quotas", "set", "team-*", "--max-queues", "1", "--max-bytes", "1.5MiB")).Ok().Trim()
        );
        (await cluster.CommandAsync("enqueue", "team-a", "1")).Ok();
        Run.Result rejected = await cluster.CommandAsync("enqueue", "team-b", "1");
        Assert.Equal(1, rejected.Code);
        Assert.Matches("(?s)quota_exceeded: .*'raftqueue quotas' shows", rejected.Error);
        Assert.Matches(@"team-\* +1 of 1 \(100%\) +\d+ B of 1.5 MiB \(0%\)", (await cluster.CommandAsync("quotas")).Ok());

        JsonElement raised = await cluster.JsonAsync("quotas", "set", "team-*", "--max-queues", "2");
        Assert.Equal((2, 3 << 19), (raised.GetProperty("maxQueues").GetInt32(), raised.GetProperty("maxBytes").GetInt32()));
        JsonElement queuesOnly = await cluster.JsonAsync("quotas", "set", "team-*", "--max-bytes", "none");
        Assert.Equal((2, false), (queuesOnly.GetProperty("maxQueues").GetInt32(), queuesOnly.TryGetProperty("maxBytes", out _)));

        (await cluster.CommandAsync("quotas", "delete", "team-*")).Ok();
        Assert.Equal(1, (await cluster.CommandAsync("quotas", "delete", "team-*")).Code);
    }

    [Fact]
    public async Task AWorkerFinishesItsJobWhenTheQuotaIsRaised()
    {
        (await cluster.CommandAsync("quotas", "set", "parcels", "--max-queues", "0")).Ok();
        string id = (await cluster.CommandAsync("enqueue", "orders", "1")).Ok().Trim();
        const string Script = """echo '{"queue":"parcels"}' >"$RAFTQUEUE_THEN" """;
        Task<Run.Result> working = cluster.CommandAsync(
            "work",
            "orders",
            "--drain",
            "--lease-ms",
            "2000",
            "--",
            "sh",
            "-c",
            Script
        );
        await Run.UntilAsync("the lease is extended", async () =>
            (await cluster.JsonAsync("job", id)) is var job
            && job.TryGetProperty("lease", out JsonElement lease)
            && lease.GetProperty("expiresAt").GetDateTimeOffset()
                > job.GetProperty("attempts")[0].GetProperty("startedAt").GetDateTimeOffset().AddSeconds(4)
        );
        (await cluster.CommandAsync("quotas", "delete", "parcels")).Ok();

        Run.Result worked = await working;
        Assert.Equal($"{id} succeeded", worked.Ok().Trim());
        Assert.Single(worked.Error.Split('\n'), line => line.Contains("quota_exceeded", StringComparison.Ordinal));
    }
}
