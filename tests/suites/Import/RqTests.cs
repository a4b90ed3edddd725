namespace RaftQueue.Suites.Import;

public abstract class RqTests(ITestOutputHelper output, Sandbox shared, params string[] packages)
    : PythonImportTests(output, "rq", shared, packages)
{
    [Fact]
    public void TheJobOfAKilledWorkerKeepsItsSuspensionAndRetryInterval()
    {
        StartWriter("killed").Wait();
        Redis("ZADD rq:scheduler:scheduled_jobs 1 recurring");
        AssertLeavesWork("rq:scheduler:scheduled_jobs", "meta");
        Assert.Equal("killed ready,slow ready", JobsOf("rq-killed"));
        Assert.Matches("\"paused\":true", Get("queues/rq-killed"));
        AssertRetriesAfterSixHours("rq-killed");
    }

    // These keys imitate the rate limits and the key prefix of RQ 3.
    [Fact]
    public void UnknownDataAndOtherPrefixesAreReported()
    {
        Redis(
            """
            ZADD rq:rl:mail:rate_limited 1 held
            HSET rq:job:held data x origin mail status rate_limited
            HSET rq:job:new data x origin mail status queued rate_limit_key mail
            RPUSH rq:queue:mail new
            HSET {rq}:job:1 data x origin prefixed status queued description prefixed()
            HSET {rq}:job:2 data x origin prefixed status finished
            RPUSH {rq}:queue:prefixed 1
            """
        );
        AssertLeavesWork("rl:mail:rate_limited", "job:held", "field rate_limit_key", "--prefix '{rq}'");
        Import(0, "--prefix", "{rq}", "--delete");
        Assert.Equal("prefixed ready", JobsOf("prefixed"));
    }

    [Fact]
    public void CancelledJobsAndSavedProgressAreReported()
    {
        WriteJobs("state");
        AssertLeavesWork("cancelled: was cancelled", "resumed: has saved progress");
        Assert.Equal("first ready", JobsOf("rq-state"));
    }

    [Fact]
    public void AJobKeepsItsTimeToLive()
    {
        Redis(
            """
            HSET rq:job:brief data x origin rq-brief status queued description brief() ttl 8
            RPUSH rq:queue:rq-brief brief
            EXPIRE rq:job:brief 8
            """
        );
        ChildProcess import = Start($"raftqueue import rq {RedisUrl} --delete");
        import.Wait();
        // A slow import finds no job.
        if (!import.Log.Contains("has expired in Redis", StringComparison.Ordinal))
            Eventually(() => Assert.Equal("brief dead", JobsOf("rq-brief")));
    }

    protected override ChildProcess FailBrokenJobs()
    {
        ChildProcess worker = Start($"{Programs}/rq worker -u {RedisUrl} rq-broken");
        Eventually(() => Assert.Equal("1\n1", Redis("ZCARD rq:scheduled:rq-broken\nZCARD rq:failed:rq-broken")));
        return worker;
    }

    [Suite("import", Tier.All)]
    public sealed class Debian(ITestOutputHelper output, Sandbox shared) : RqTests(output, shared);

    [Suite("import-current", Tier.Weekly)]
    public sealed class Current(ITestOutputHelper output, Sandbox shared) : RqTests(output, shared, "rq=2.4.1");
}
