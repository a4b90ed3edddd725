namespace RaftQueue.Suites.Import;

/// <summary>
/// The tests that the import from every other queue must pass. Each has a new Redis and a new cluster, and the source's own
/// library writes the jobs. An import carries a property over or names it, and exits with 1 if it leaves work in Redis.
/// </summary>
public abstract class ImportTests(ITestOutputHelper output, string source) : SuiteTest(output)
{
    protected const int ManyJobs = 500;

    protected static string Folder { get; } = Path.Combine(Root, "tests/integration/import");

    protected Cluster Cluster { get; private set; } = null!;

    protected int RedisPort { get; private set; }

    protected string RedisUrl => $"redis://127.0.0.1:{RedisPort}/1";

    /// <summary>The jobs of the mode "some" in the queues SOURCE and SOURCE-broken.</summary>
    protected virtual (string Sound, string Broken) EveryKind =>
        ("first ready,second ready,third ready,later scheduled", "again scheduled,dead dead");

    /// <summary>How often the mode "many" writes each payload.</summary>
    protected virtual int Copies => 1;

    [Fact]
    public void EveryKindOfJobIsImportedOnceAndInOrder()
    {
        WriteJobs("some");
        ChildProcess? worker = FailBrokenJobs();
        Assert.Matches("still running", Import(1, "--delete"));
        worker?.Stop();
        Copy();
        string report = Import(1, "--delete");
        AssertReports(report, "ALREADY IMPORTED", "not moved");
        Assert.DoesNotMatch("unknown|not read", report);
        Assert.Equal(EveryKind, (JobsOf(source), JobsOf($"{source}-broken")));

        string remainder = Import(1, "--dry-run", "--json");
        Assert.Matches("\"count\":[1-9]", remainder);
        Assert.DoesNotMatch("\"(?:waiting|scheduled|retrying|dead|schedules)\":[1-9]", remainder);
    }

    [Fact]
    public void EveryJobIsInExactlyOnePlaceAlthoughImportsAreKilled()
    {
        string[] queue = ["--queue", $"{source}-many"];
        ChildProcess writer = StartWriter("many", $"{ManyJobs}");
        // The delays grow, so that the kills interrupt each phase on a machine of any speed.
        List<int> exitCodes = [];
        while (!writer.HasExited || exitCodes.Count < 12)
        {
            double seconds = 0.02 * Math.Pow(1.5, exitCodes.Count % 12);
            exitCodes.Add(Start($"timeout -s KILL {seconds} raftqueue import {source} {RedisUrl} {queue} --delete").Wait());
        }

        Assert.Contains(128 + 9, exitCodes);
        writer.AssertExit(0);
        Import(0, [.. queue, "--delete"]);
        Assert.DoesNotMatch("\":[1-9]", Import(0, [.. queue, "--dry-run", "--json"]));
        JsonNode[] jobs = Cluster.Jobs($"{source}-many");
        Assert.Equal(ManyJobs, jobs.Length);
        Assert.All(jobs.CountBy(job => $"{job["payload"]}{job["payloadBase64"]}"), count => Assert.Equal(Copies, count.Value));
    }

    protected static void AssertReports(string report, params string[] patterns) =>
        Assert.All(patterns, pattern => Assert.Matches(pattern, report));

    protected abstract ChildProcess StartWriter(params string[] arguments);

    /// <summary>Runs the source's worker until the failing jobs have failed once, and leaves it running.</summary>
    protected abstract ChildProcess? FailBrokenJobs();

    /// <summary>Imports the jobs, and leaves them in Redis.</summary>
    protected virtual void Copy() => Assert.Matches("not moved", Import(1));

    protected override void SetUp()
    {
        Require("redis-server");
        RedisPort = StartRedis("--save", "");
        Variables["REDIS_URL"] = RedisUrl;
        Cluster = new Cluster(this).Start();
    }

    /// <summary>Returns the server's port.</summary>
    protected int StartRedis(params string[] arguments)
    {
        int port = Scratch.FreePorts(1);
        Start(
            $"redis-server {arguments} --bind 127.0.0.1 --port {port} --dir {Directory.CreateDirectory(Scratch.Path($"{port}"))}"
        );
        Eventually(() => Assert.Equal("PONG", Run($"redis-cli -p {port} ping")));
        return port;
    }

    protected string Redis(string commands) => Run($"redis-cli -u {RedisUrl}", $"{commands}\n");

    protected void WriteJobs(params string[] arguments) => StartWriter(arguments).AssertExit(0);

    protected string Import(int exitCode, params string[] options) =>
        Start($"raftqueue import {source} {RedisUrl} {options}").AssertExit(exitCode).Log;

    protected void AssertLeavesWork(params string[] patterns) => AssertReports(Import(1, "--delete", "--force"), patterns);

    /// <summary>Returns the unqualified type and the state of each job, in enqueue order.</summary>
    protected string JobsOf(string queue) =>
        string.Join(',', Cluster.Jobs(queue).Select(job => $"{((string)job["type"]!).Split('.')[^1]} {job["state"]}"))
            .ToLowerInvariant();

    protected string Get(string path) => Cluster.Send($"/v1/{path}").Body;

    /// <summary>Resumes a queue and fails its jobs, one of which must be retried.</summary>
    protected void AssertRetriesAfterSixHours(string queue)
    {
        DateTimeOffset earliest = DateTimeOffset.UtcNow.AddHours(6).AddSeconds(-1);
        Run($"raftqueue queues resume {queue}");
        foreach (string token in Cluster.Lease(queue, 2))
            Cluster.CallLease("nack", token);
        Assert.InRange(
            (DateTimeOffset)Cluster.Jobs(queue, "--state", "scheduled")[0]["runAt"]!,
            earliest,
            DateTimeOffset.MaxValue
        );
    }
}
