namespace RaftQueue.Suites.Import;

[Suite("import", Tier.All)]
public sealed partial class BullMQTests(ITestOutputHelper output, Sandbox shared)
    : ImportTests(output, "bullmq"),
        IClassFixture<Sandbox>
{
    [Fact]
    public void SchedulersAreImportedFromTheirDefinitionsUnlessTheyHaveALimit()
    {
        WriteJobs("schedulers");
        AssertLeavesWork("limited");
        Assert.Equal("due ready,removed dead,kept dead,limited dead", JobsOf("reports"));
        AssertReports(Get("schedules"), "\"reports:kept\"", "\"report\":\"kept\"", "Europe/Berlin", "\"reports:due\"");
        Assert.DoesNotMatch("removed|limited", Get("schedules"));
        Assert.Equal("limited", Redis("ZRANGE bull:reports:repeat 0 -1"));
        Assert.Matches(@"^repeat:limited:\d+$", Redis("ZRANGE bull:reports:delayed 0 -1"));
    }

    [Fact]
    public void AQueueUnderAnotherPrefixKeepsItsSettings()
    {
        WriteJobs("settings");
        AssertLeavesWork("--prefix '{shop}'");
        AssertReports(Import(0, "--prefix", "{shop}", "--delete"), "removeOnComplete", "log lines");
        AssertReports(Get("queues/paused"), "\"paused\":true", "\"concurrency\":3", "\"permits\":7");
        AssertRetriesAfterSixHours("paused");
    }

    [Fact]
    public void UnknownDataIsReportedButCompletedJobsAreNotWork()
    {
        WriteJobs("doomed");
        Import(0, "--delete");
        Assert.Equal("parent dead", JobsOf("parents"));
        Assert.Matches(@"0 9 1-31/10 \* 1-5", Get("schedules")); // A day with a step still matches either day field.
        Redis(
            """
            HSET bull:parents:lost name lost data {} timestamp 1
            HSET bull:parents:new name new data {} timestamp 1 veto 1
            LPUSH bull:parents:wait new
            ZADD bull:parents:parked 1 other
            """
        );
        AssertLeavesWork("parents:lost holds an unfinished", "unknown field veto", "parents:parked");
        Import(0, "--queue", "children");
    }

    [Fact]
    public void AJobWithSavedProgressIsReported()
    {
        WriteJobs("progress");
        AssertLeavesWork("resumed: has saved progress");
        Assert.Equal("first ready", JobsOf("progress"));
    }

    // The port for Python has the seconds last, and the port for .NET requires both day fields. The third scheduler has the local
    // time of a worker in Berlin. 2035-01-01 is a Monday.
    [Fact]
    public void OnlySchedulersWithTheSameNextRunAreImported()
    {
        WriteScheduler("python", "30 2 * * * 0", "2035-01-02 02:30Z");
        WriteScheduler("dotnet", "0 9 1-7 * 1", "2035-02-05 09:00Z");
        WriteScheduler("berlin", "0 9 * * *", "2035-01-02 08:00Z");
        WriteScheduler("node", "0 9 1-7 * 1", "2035-01-02 09:00Z");
        WriteScheduler("either", "0 9 1-7 * 1", "2035-01-01 09:00Z", created: "2034-12-31 10:00Z");
        Import(1, "--dry-run");
        AssertLeavesWork(
            "python: .*2035-01-02T02:30:00Z.*2035-01-07T00:02:30Z",
            "dotnet: .*next run",
            "berlin: .*next run",
            "1 job, for example either: .*port"
        );
        AssertReports(Get("schedules"), "\"ports:node\"", "\"ports:either\"");
        Assert.DoesNotMatch("ports:(?:python|dotnet|berlin)", Get("schedules"));
        Assert.Equal("3", Redis("ZCARD bull:ports:delayed"));
    }

    protected override ChildProcess StartWriter(params string[] arguments)
    {
        Require("node npm");
        string directory = shared.Scratch.Directory;
        if (!Directory.Exists($"{directory}/node_modules"))
        {
            Run($"cp -r {Folder}/bullmq/. {directory}");
            Run($"npm ci --prefix {directory} --no-audit --no-fund --ignore-scripts");
        }

        return Start($"node {directory}/jobs.cjs {arguments}");
    }

    protected override ChildProcess FailBrokenJobs()
    {
        ChildProcess worker = StartWriter("work");
        Eventually(() => Assert.Equal("1\n1", Redis("ZCARD bull:bullmq-broken:delayed\nZCARD bull:bullmq-broken:failed")));
        return worker;
    }

    private void WriteScheduler(string id, string pattern, string nextRun, string created = "2035-01-01 10:00Z")
    {
        long next = DateTimeOffset.Parse(nextRun).ToUnixTimeMilliseconds();
        long timestamp = DateTimeOffset.Parse(created).ToUnixTimeMilliseconds();
        Redis(
            $$"""
            ZADD bull:ports:repeat {{next}} {{id}}
            HSET bull:ports:repeat:{{id}} name {{id}} pattern "{{pattern}}" data {} ic 1
            ZADD bull:ports:delayed {{next * 4096}} repeat:{{id}}:{{next}}
            HSET bull:ports:repeat:{{id}}:{{next}} name {{id}} data {} opts {} timestamp {{timestamp}} rjk {{id}}
            """
        );
    }
}
