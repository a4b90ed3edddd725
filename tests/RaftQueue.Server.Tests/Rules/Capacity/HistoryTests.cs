using System.Text.Json.Nodes;
using static RaftQueue.Server.Tests.Rules.SmallNode;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Succeeded jobs are removed early when the state or a quota runs out of room.</summary>
public sealed class HistoryTests
{
    private const long MinuteMs = 60_000;

    private static readonly object Large = new { payload = Text(20_000) };

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [Trait("Category", "Long")]
    public void AnIdleClusterThatIsFullOfHistoryAcceptsJobsAgain(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 8);
        string queue = node.Queue("q", 3);
        int finished = 0;
        while (node.TryEnqueue(queue, new { jobs = Enumerable.Repeat(Large, 20) }).Status < 300)
            finished += node.Drain(queue).Count;
        node.Pass(MinuteMs - 1);
        Assert.Equal(finished, node.Count(queue, "succeeded"));

        node.Node.Restart();
        node.Pass(1);
        Assert.InRange(node.Node.Status.Shards[3 % shards].Pages.AllocatedPages / 2048.0, 0.6, 0.7);
        node.Enqueue(queue, Large);
        Assert.Equal(finished - node.Count(queue, "succeeded"), node.Metric("raftqueue.history.removed_jobs"));
        Assert.Single(node.Node.Log.Lines, line => line.Contains("succeeded jobs early", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 20_000, 10)]
    [InlineData(4, 20_000, 10)]
    [InlineData(1, 10, 1_000)]
    [InlineData(4, 10, 1_000)]
    [Trait("Category", "Long")]
    public void ASteadyLoadIsNeverRejected(int shards, int payloadBytes, int jobsPerMinute)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1);
        for (int minute = 0; minute < 8; minute++)
        {
            string queue = node.Queue($"q{minute % 2}", 1);
            node.Enqueue(queue, new { payload = Text(payloadBytes) }, jobsPerMinute);
            node.Drain(queue);
            node.Pass(MinuteMs);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void TheOldestJobsOfTheQueueWithTheMostHistoryGoFirst(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 4);
        List<string> small = Finish(node, node.Queue("small", 1), new { }, 200);
        List<string> large = Finish(node, node.Queue("large", 1), Large, 100);
        node.Pass(MinuteMs);
        Assert.True(node.Exists(large[0]));

        node.Enqueue(node.Queue("backlog", 1), Large, 50);
        node.Pass(0);
        List<string> kept = large.FindAll(node.Exists);
        Assert.InRange(kept.Count, 50, 99);
        Assert.Equal(large.TakeLast(kept.Count), kept);
        Assert.True(node.Exists(small[0]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void AQuotaRemovesOnlyItsOwnHistoryInWhicheverShardItIs(int shards)
    {
        using var node = new SmallNode(shards);
        List<string> other = Finish(node, node.Queue("u", 1), Large, 60);
        List<string> small = Finish(node, node.Queue("team-small", 2), Large, 4);
        List<string> large = Finish(node, node.Queue("team-large", 1), Large, 45);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000_000 });
        Assert.Equal(429, node.TryEnqueue(node.Queue("team-new"), Large).Status);

        node.Pass(MinuteMs);
        node.Enqueue(node.Queue("team-new"), Large);
        Assert.Equal([true, true, false, true], new[] { other[0], small[0], large[0], large[20] }.Select(node.Exists));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void AQuotaThatHasRoomKeepsItsHistory(int shards)
    {
        using var node = new SmallNode(shards);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000_000 });
        string finished = Finish(node, node.Queue("team-old", 1), Large)[0];
        node.Enqueue(node.Queue("team-new"), Large, 42);
        node.Pass(MinuteMs);
        Assert.True(node.Exists(finished));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void HistoryYieldsToALargeRequestUnlessItCannotFit(int shards)
    {
        using var node = new SmallNode(shards);
        string queue = node.Queue("team-new");
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000_000 });
        node.Enqueue(queue, Large, 5);
        List<string> history = Finish(node, node.Queue("team-old", 1), Large, 25);
        node.Pass(MinuteMs);
        Assert.Equal(429, node.TryEnqueue(queue, new { payload = Text(950_000) }).Status);
        node.Pass(0);
        Assert.True(node.Exists(history[0]));

        Assert.Equal(429, node.TryEnqueue(queue, new { payload = Text(600_000) }).Status);
        node.Pass(0);
        node.Enqueue(queue, new { payload = Text(600_000) });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void WhatIsStillNeededIsKept(int shards)
    {
        using var node = new SmallNode(shards);
        (string queue, string keeping, string later) = (node.Queue("a"), node.Queue("b", 1), node.Queue("c", 2));
        node.Ok($"PUT /v1/queues/{keeping}", new { defaults = new { keepMs = 10 * MinuteMs } });
        string external = node.Enqueue(queue, new { external = true });
        node.Ok($"POST /v1/jobs/{external}/complete", new { result = 1 });
        string cancelled = node.Enqueue(queue, new { });
        node.Ok($"DELETE /v1/jobs/{cancelled}");
        List<string> kept = [external, cancelled, node.Enqueue(queue, new { state = "dead", error = "e" })];
        kept.AddRange([.. Finish(node, keeping, new { }), .. Finish(node, queue, new { keepMs = 10 * MinuteMs })]);
        kept.AddRange(Finish(node, later, new { }));
        node.Ok($"PUT /v1/queues/{later}", new { defaults = new { keepMs = 10 * MinuteMs } });
        object unique = new
        {
            unique = new
            {
                key = "k",
                until = "window",
                windowMs = 10 * MinuteMs,
            },
        };
        string removed = Finish(node, queue, unique)[0];
        node.Enqueue(keeping, new { dependsOn = new[] { removed } });
        node.Pass(MinuteMs);
        kept.AddRange(Finish(node, queue, new { }));

        node.Ok("PUT /v1/quotas/*", new { maxBytes = 1 });
        node.Pass(0);
        Assert.False(node.Exists(removed));
        Assert.Equal(kept, kept.FindAll(node.Exists));
        Assert.Equal(removed, node.Enqueue(queue, unique));
        JsonNode dependent = Assert.Single(node.Lease(keeping));
        Assert.Equal(7, (int)dependent["dependencies"]![0]!["result"]!);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void RemovalPassesManyKeptJobsAndProceedsInBatches(int shards)
    {
        using var node = new SmallNode(shards);
        string queue = node.Queue("q", 1);
        foreach (object job in new object[] { new { keepMs = 2 * MinuteMs }, new { keepMs = 2 * MinuteMs }, new { }, new { } })
            Finish(node, queue, job, 600);
        node.Pass(MinuteMs / 2);
        string last = Finish(node, queue, new { })[0];
        node.Ok($"PUT /v1/quotas/{queue}", new { maxBytes = 1 });
        node.Node.Time.WallUnixMs += MinuteMs / 2;
        for (int step = 0; step < 2_000 && node.Metric("raftqueue.history.removed_jobs") == 0; step++)
            node.Node.Time.Step();
        Assert.InRange(node.Metric("raftqueue.history.removed_jobs"), 1, 1_000);
        node.Pass(0);
        Assert.Equal(1_201, node.Count(queue, "succeeded"));

        // The search continues after the jobs at which it had stopped have expired.
        node.Pass(MinuteMs);
        Assert.False(node.Exists(last));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void ARejectionSaysHowMuchIsHistory(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 2);
        (string old, string queue) = (node.Queue("team-old", 1), node.Queue("team-new"));
        Finish(node, old, Large, 60);
        node.Enqueue(old, Large, 60);
        Assert.Matches(@"history.* 1\.2 MiB \(4\d%\) of the shard's state", $"{node.TryEnqueue(old, Large).Json["detail"]}");

        node.Ok($"POST /v1/queues/{old}/purge");
        Finish(node, old, Large, 60);
        node.Enqueue(queue, Large, 20);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000_000 });
        Assert.Matches(@"history.* 1\.2 MiB \(75%\) of .*quota team\*", $"{node.TryEnqueue(queue, Large).Json["detail"]}");
    }

    private static List<string> Finish(SmallNode node, string queue, object job, int count = 1)
    {
        node.Enqueue(queue, job, count);
        return node.Drain(queue);
    }
}
