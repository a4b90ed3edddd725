using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>The leader's part in how long dead jobs stay.</summary>
public sealed class FailedJobTests : IDisposable
{
    private const long WeekMs = 7 * 86_400_000L;

    private SimulatedCluster _cluster = null!;

    private Node Node => _cluster[1].Node!;

    private JobStore Store => Node.Parts.Applies[0].Store;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void AConfiguredRetentionIsReplicatedAfterTheUpgrade(bool isSet, long remaining)
    {
        Start(version: 4, new ReplicatedSettings { IsDefaultKeepDeadSet = isSet });
        ImportDead(count: 1);
        LogIndex before = Store.AppliedIndex;
        _cluster.RunFor(2_000);
        Assert.InRange(Store.AppliedIndex.Value - before.Value, 0, 5); // The leader does not keep proposing its settings.

        _cluster.Crash(_cluster[1], TestKit.CrashMode.ProcessDeath);
        _cluster[1].InstalledRelease = ClusterVersions.Newest;
        _cluster.Start(_cluster[1]);
        _cluster.RunUntil(() => Node.IsReady, "the node is ready");
        Upgrade();
        Assert.Equal(ClusterVersions.Newest, Store.ClusterVersion);
        Wait(3 * WeekMs);
        Assert.Equal(remaining, Store.JobCount);
    }

    [Fact]
    public void AnIdleLeaderMakesRoomOnlyWithJobsThatAreOldEnough()
    {
        Start(ClusterVersions.Newest, new ReplicatedSettings());
        ImportDead(count: 20);
        Submit(CommandType.PutQuota, writer => PutQuotaCommand.Write(writer, new Quota("q", MaxQueues: null, MaxBytes: 200_000)));
        Wait(WeekMs);
        Assert.Equal(20, Store.JobCount);
        Wait(WeekMs);
        Assert.Equal((17, 3), (Store.JobCount, Node.Parts.Applies[0].Link.FailedJobsRemoved));
    }

    private void Start(byte version, ReplicatedSettings settings)
    {
        _cluster = new SimulatedCluster(nodes: 1, shards: 1, seed: 5, options =>
            options with
            {
                Settings = settings with { Shards = 1 },
            }
        );
        _cluster[1].InstalledRelease = version;
        _cluster.StartAll();
        _cluster.RunUntil(() => Node.IsReady, "the node is ready");
    }

    private void Upgrade() => _cluster.Await(new ValueTask<ClusterUpgrade>(ClusterUpgrade.RunAsync(Node)), "the upgrade");

    private void Wait(long milliseconds)
    {
        _cluster.RunFor(1_000);
        _cluster.Clock.JumpWallMs(milliseconds);
        _cluster.RunFor(5_000);
    }

    private void ImportDead(int count) => Submit(CommandType.Enqueue, writer =>
        {
            EnqueueCommand.WriteStart(writer, default, "q"u8, single: false, count);
            for (int i = 0; i < count; i++)
                new JobSpec
                {
                    PayloadKind = PayloadKind.Bytes,
                    Payload = new byte[10_000],
                    IsDead = true,
                }.Write(writer);
        });

    private void Submit(CommandType type, Action<MessagePackWriter> write) =>
        Assert.Equal(
            ResultCode.Ok,
            _cluster.Await(Node.SubmitAsync(new ShardId(0), type, CommandBodies.Write(write).Span), "a response").Code
        );
}
