using CliWrap;

namespace RaftQueue.Suites.Import;

// The import fails unless it can scan every key of every primary.
public sealed partial class BullMQTests
{
    [Fact]
    public void AReplicaIsRejected() =>
        AssertRejects($"127.0.0.1:{StartRedis("--replicaof", "127.0.0.1", $"{RedisPort}")}", "is a replica");

    [Fact]
    public void ASentinelIsRejected() =>
        AssertRejects($"127.0.0.1:{StartRedis(Write("sentinel.conf", ""), "--sentinel")}", "is a Sentinel");

    [Fact]
    public void KeysThatAnAclHidesAreReported()
    {
        Redis($"{WaitingJob("bull:hidden")}ACL SETUSER narrow on nopass ~bull:mail:* &* +@all");
        AssertRejects($"narrow:any@127.0.0.1:{RedisPort}/1", "not read: .*bull:hidden");
    }

    // The hash tag {b} has the slot 3300, and {a} has 15495.
    [Fact]
    public void EveryPrimaryOfARedisClusterIsScanned()
    {
        int busPort = Scratch.FreePorts(2);
        string[] options = ["--cluster-enabled", "yes", "--cluster-require-full-coverage", "no", "--cluster-port"];
        int[] ports = [StartRedis([.. options, $"{busPort}"]), StartRedis([.. options, $"{busPort + 1}"])];
        Run($"redis-cli -p {ports[0]} cluster addslotsrange 0 8191");
        Run($"redis-cli -p {ports[1]} cluster addslotsrange 8192 16383");
        Run($"redis-cli -p {ports[0]} cluster meet 127.0.0.1 {ports[1]} {busPort + 1}");
        foreach (int port in ports)
            Eventually(() =>
                AssertReports(Run($"redis-cli -p {port} cluster info"), "cluster_slots_ok:16384", "cluster_state:ok")
            );

        string first = $"127.0.0.1:{ports[0]}";
        string[] prefix = ["--prefix", "{a}"];
        Run($"redis-cli -p {ports[1]}", WaitingJob("{a}:sharded"));
        Run($"raftqueue import bullmq redis://{first} {prefix}");
        Assert.Equal("first ready", JobsOf("sharded"));

        foreach (int port in ports)
        {
            // A worker names its connection after its queue, which is encoded in base64.
            var commands = PipeSource.FromString("CLIENT SETNAME {a}:c2hhcmRlZA==\nBLPOP {b}none 0\nBLPOP {a}none 0\n");
            ChildProcess worker = Start($"redis-cli -p {port}", commands);
            Eventually(() => Assert.Matches("name={a}:", Run($"redis-cli -p {port} client list")));
            AssertRejects(first, "still running", prefix);
            worker.Stop();
        }

        Run($"redis-cli -p {ports[0]} cluster setslot 3300 migrating {Run($"redis-cli -p {ports[1]} cluster myid")}");
        AssertRejects(first, "moving slots", prefix);
        Run($"redis-cli -p {ports[0]} cluster setslot 3300 stable");
        Run($"redis-cli -p {ports[1]} shutdown nosave");
        AssertRejects(first, "8192 of 16384", prefix);
    }

    private static string WaitingJob(string queue) => $"HSET {queue}:1 name first data {{}} timestamp 1\nLPUSH {queue}:wait 1\n";

    private void AssertRejects(string address, string pattern, params string[] options) =>
        Assert.Matches(pattern, Start($"raftqueue import bullmq redis://{address} {options}").AssertExit(1).Log);
}
