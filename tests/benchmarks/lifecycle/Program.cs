using System.Globalization;
using RaftQueue.Benchmarks;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

// Measures the job lifecycle through the .NET client against a running cluster, and prints one line of JSON:
//   dotnet run -c Release --project tests/benchmarks/lifecycle -- http://127.0.0.1:8001 WARM_UP_SECONDS SECONDS [leader|follower]
// The client connects to the leader, as in the comparison with other systems, unless the last argument is "follower".
if (args is not ([_, _, _] or [_, _, _, "leader" or "follower"]))
{
    Console.Error.WriteLine("usage: SERVERS WARM_UP_SECONDS SECONDS [leader|follower]");
    return 2;
}

using var any = new RaftQueueClient([.. args[0].Split(',').Select(server => new Uri(server))]);
ShardInfo shard = (await any.Administration.GetClusterAsync()).Shards[0];
bool toLeader = args[^1] != "follower";
using var client = new RaftQueueClient(new Uri(shard.Members.First(member => (member.Id == shard.Leader) == toLeader).Http!));
var lifecycle = new Lifecycle(client, "lifecycle-" + Guid.NewGuid().ToString("N")[..8]);
await lifecycle.RunAsync(Seconds(args[1]));

long bytesBefore = GC.GetTotalAllocatedBytes(precise: true);
TimeSpan cpuBefore = Environment.CpuUsage.TotalTime;
(long jobs, double jobsPerSecond) = await lifecycle.RunAsync(Seconds(args[2]));
long bytes = (GC.GetTotalAllocatedBytes(precise: true) - bytesBefore) / jobs;
double cpuUs = (Environment.CpuUsage.TotalTime - cpuBefore).TotalMicroseconds / jobs;
Console.WriteLine(
    $$"""{"jobs":{{jobs}},"jobsPerSecond":{{jobsPerSecond:0}},"allocatedBytesPerJob":{{bytes}},"cpuUsPerJob":{{cpuUs:0.0}}}"""
);
return 0;

static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));
