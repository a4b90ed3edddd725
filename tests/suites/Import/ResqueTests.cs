using CliWrap;

namespace RaftQueue.Suites.Import;

/// <summary>Debian does not package Resque, so these tests write its keys themselves.</summary>
[Suite("import", Tier.All)]
public sealed class ResqueTests(ITestOutputHelper output) : ImportTests(output, "resque")
{
    protected override (string Sound, string Broken) EveryKind => ("first ready,second ready,third ready", "dead dead");

    // The jobs have no ids, and identical ones must not be merged.
    protected override int Copies => 2;

    [Fact]
    public void NodesDoNotLoadTheImportsAssemblies() =>
        Assert.All(Cluster.Nodes, node =>
            Assert.DoesNotMatch(
                $"{Path.GetDirectoryName(Cluster.Program)}/(?:StackExchange|RaftQueue.Import|Microsoft.Extensions)",
                File.ReadAllText($"/proc/{Cluster.ProcessOf(node)}/maps")
            )
        );

    [Fact]
    public void DelayedRunningAndNamespacedJobsAreReported()
    {
        Redis(
            $$"""
            SADD resque:failed_queues files_failed
            RPUSH resque:files_failed {{Failure("files")}}
            ZADD resque:delayed_queue_schedule 1 1
            SADD resque:workers host:1:files
            SET resque:worker:host:1:files '{"payload":{"class":"running","args":[]},"queue":"files"}'
            RPUSH shop:queue:files {{Job("namespaced")}}
            """
        );
        AssertLeavesWork("delayed_queue_schedule", "worker:host:1:files", "--prefix 'shop'");
        Assert.Equal("dead dead", JobsOf("files"));
    }

    [Fact]
    public void TheEnqueueRoleImportsAllButTheDeadJobs()
    {
        const string AdminToken = "the-admin-token-of-the-import";
        Redis($"SADD resque:queues files\nRPUSH resque:queue:files {Job("waiting")}\nRPUSH resque:failed {Failure("files")}");
        Cluster.Stop();
        new Cluster(this, AdminToken).Start();
        Variables["RAFTQUEUE_TOKEN"] = Run($"raftqueue tokens create import --role enqueue --queue files");
        AssertLeavesWork("1 job not moved");
        Variables["RAFTQUEUE_TOKEN"] = AdminToken;
        Assert.Equal(("waiting ready", "1"), (JobsOf("files"), Redis("LLEN resque:failed")));
    }

    [Fact]
    public void AnUnknownKeyIsReported()
    {
        Redis("RPUSH resque:parked 1");
        AssertLeavesWork("resque:parked");
    }

    [Fact]
    public void AKilledJobIsReportedAndAnUnlistedQueueKeepsItsPause()
    {
        Redis(
            """
            RPUSH resque:queue:status '{"class":"killed","args":["5f1c",{}]}' '{"class":"alive","args":["77aa",{}]}'
            SADD resque:_kill 5f1c
            SET resque:pause:queue:status true
            """
        );
        AssertLeavesWork("killed: was cancelled");
        AssertReports(Get("queues/status"), "\"paused\":true", "\"ready\":1");
    }

    protected override ChildProcess StartWriter(params string[] arguments)
    {
        string[] commands = arguments is ["some"]
            ?
            [
                $"RPUSH resque:queue:resque {Job("first")} {Job("second")} {Job("third")} 'no job'",
                $"RPUSH resque:failed {Failure("resque-broken")}",
                "SADD resque:queues resque",
            ]
            :
            [
                "SADD resque:queues resque-many",
                .. Enumerable.Range(0, ManyJobs).Select(i => $"RPUSH resque:queue:resque-many {Job("many", i / 2)}"),
            ];
        return Start($"redis-cli -u {RedisUrl}", PipeSource.FromString(string.Join('\n', commands)));
    }

    protected override ChildProcess? FailBrokenJobs()
    {
        Redis("SADD resque:workers host:1:resque-broken");
        return null;
    }

    // A job without an id can only be moved, so an ACL makes its deletion fail.
    protected override void Copy()
    {
        Redis("DEL resque:workers\nACL SETUSER reader on nopass ~* &* +@all -lrem");
        Assert.Matches(
            "EXECABORT",
            Start($"raftqueue import resque redis://reader:any@127.0.0.1:{RedisPort}/1 --delete").AssertExit(1).Log
        );
    }

    private static string Job(string type, int? argument = null) => $$"""'{"class":"{{type}}","args":[{{argument}}]}'""";

    private static string Failure(string queue) =>
        $$"""'{"payload":{"class":"dead","args":[]},"exception":"IOError","error":"disk full","queue":"{{queue}}"}'""";
}
