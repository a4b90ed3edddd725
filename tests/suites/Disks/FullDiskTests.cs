namespace RaftQueue.Suites.Disks;

[Suite("full-disk", Tier.All)]
public sealed class FullDiskTests(ITestOutputHelper output) : SuiteTest(output)
{
    private const string Jobs = "/v1/queues/full/jobs";

    private Cluster _cluster = null!;

    [Fact]
    public void AFullClusterRejectsNewWorkFinishesLeasedJobsAndLosesNothing()
    {
        string disk = Directory.CreateDirectory(_cluster.DataDirectory).FullName;
        Run($"mount -t tmpfs -o size=900m tmpfs {disk}");
        Defer(() => Run($"umount --lazy {disk}"));
        Variables["RaftQueue__MaxStateMiB"] = "32768"; // The default would reject jobs before the disk is full.
        _cluster.Start().Call(Jobs, $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat("{}", 12))}}]}""");
        string[] tokens = _cluster.Lease("full", 12);
        Assert.Equal(12, tokens.Length);

        int confirmed = EnqueueUntilFull();
        _cluster.WaitUntilReady();
        for (int i = 0; i < 10; i++)
            _cluster.CallLease("ack", tokens[i], ",\"result\":1", node: 1 + (i % 3));
        _cluster.CallLease("nack", tokens[10], ",\"dead\":true");
        _cluster.CallLease("extend", tokens[11], ",\"leaseMs\":3600000");
        Assert.Equal(10, Count("succeeded"));
        Run($"raftqueue queues set full --max-jobs 100000");
        Run($"raftqueue queues pause full");
        Run($"raftqueue queues resume full");
        Run($"raftqueue tokens create responder --role operate --queue full");
        _cluster.CallLease("release", Assert.Single(_cluster.Lease("full", 1)));

        _cluster.Stop();
        Start($"dd if=/dev/zero of={disk}/filler bs=4k").AssertExit(1);
        Assert.Equal(0, new DriveInfo(disk).AvailableFreeSpace);
        _cluster.Start().CallLease("ack", tokens[11], node: 2);
        Assert.Equal(11, Count("succeeded"));
        Assert.Equal(503, _cluster.Send(Jobs, "{}").Status);

        Run($"mount -o remount,size=3g {disk}");
        Eventually(() => _cluster.Call(Jobs, "{}"), timeoutSeconds: 30);
        _cluster.Stop();
        Assert.All(Cluster.Nodes, node => Run($"raftqueue check {disk}/node{node}"));
        _cluster.Start();
        Eventually(() => Assert.Equal((confirmed + 1, 11, 1), (Count("ready"), Count("succeeded"), Count("dead"))));
    }

    [Fact]
    public void ASingleNodeSurvivesAFullVolumeOfEachFileSystem()
    {
        Require("python3 mkfs.ext4 mkfs.xfs mkfs.btrfs");
        Variables["RAFTQUEUE_SERVER"] = null;
        Run($"unshare --mount python3 jepsen-style-tests/faults/full-disk/volumes.py {_cluster.Program}");
    }

    protected override void SetUp()
    {
        Require("root");
        _cluster = new Cluster(this, token: "0123456789abcdef");
    }

    /// <summary>Returns the number of confirmed jobs.</summary>
    private int EnqueueUntilFull()
    {
        string job = $$"""{"payload":"{{new string('x', 900_000)}}"}""";
        (int confirmed, int rejected) = (0, 0);
        for (int i = 0; i < 600 && rejected < 5; i++)
        {
            (int status, string body, TimeSpan? retryAfter) = _cluster.Send(Jobs, job, node: 1 + (i % 3));
            Assert.True(status is 201 or 503, body);
            confirmed += status == 201 ? 1 : 0;
            if (status == 201 || (string?)JsonNode.Parse(body)!["code"] != "overloaded")
                continue;
            Assert.NotNull(retryAfter);
            rejected++;
        }

        Assert.InRange(confirmed, 21, 600);
        Assert.Equal(5, rejected);
        return confirmed;
    }

    private int Count(string state) => (int)_cluster.Call("/v1/queues/full")["counts"]![state]!;
}
