using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Cluster time that differs from the members' clocks is reported, and each way back of its runbook works.</summary>
public sealed class ClockWarningTests : IDisposable
{
    private const long YearMs = 365 * 86_400_000L;
    private const string AheadOfAll = "Cluster time is over a minute ahead of the clock of node 1, node 2, node 3.";

    private readonly SimulatedCluster _cluster = new(3, shards: 2, seed: 7);

    public ClockWarningTests()
    {
        _cluster.StartAll();
        AwaitReady();
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void EveryNodeReportsThatAllClocksWereAheadAlsoAfterARestart()
    {
        SetClocksAheadFor5Seconds(YearMs);
        ExpectWarning(AheadOfAll);
        Assert.Contains(AheadOfAll, _cluster.History, StringComparison.Ordinal);
        Assert.All(_cluster.Nodes, node => Assert.InRange(node.Node!.Status().ClusterTimeOffsetMs, YearMs - 9_000, YearMs));
        Assert.True(RunsEarly());

        _cluster.Nodes.ForEach(node => _cluster.Crash(node, CrashMode.ProcessDeath));
        _cluster.StartAll();
        ExpectWarning(AheadOfAll);
    }

    [Theory]
    [InlineData(61_500, "behind")]
    [InlineData(-61_500, "ahead of")]
    [InlineData(58_000, null)]
    [InlineData(-58_000, null)]
    public void EveryNodeNamesASingleWrongClockUntilItIsCorrected(long offsetMs, string? direction)
    {
        _cluster[2].Clock.WallOffsetMs = offsetMs;
        ExpectWarning(direction is null ? null : $"Cluster time is over a minute {direction} the clock of node 2.");
        _cluster[2].Clock.WallOffsetMs = 0;
        ExpectWarning(null);
    }

    [Fact]
    public void ASuspensionOfAllMachinesIsNotReported()
    {
        _cluster.Nodes.ForEach(node => node.Sleep(3_600_000));
        _cluster.RunFor(3_600_000);
        ExpectWarning(null);
        Assert.DoesNotContain("Cluster time is", _cluster.History, StringComparison.Ordinal);
    }

    [Fact]
    public void ASmallLeadEndsByItself()
    {
        SetClocksAheadFor5Seconds(63_000);
        ExpectWarning(AheadOfAll);
        _cluster.RunFor(10 * 3_000);
        ExpectWarning(null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AnEarlierBackupOrAnEmptyClusterHasTheRightTimeAndARescueNodeRunsTheLaterJobs(bool hasEarlierBackup)
    {
        EnqueueForTomorrow("reminders");
        byte[] earlier = BackUp();
        SetClocksAheadFor5Seconds(YearMs);
        _cluster.Enqueue(_cluster[1], "later", "1");
        byte[] later = BackUp();

        _cluster.Nodes.ForEach(node => _cluster.Crash(node, CrashMode.ProcessDeath));
        _cluster.Nodes.ForEach(_cluster.Wipe);
        if (hasEarlierBackup)
            _cluster.Nodes.ForEach(node => Assert.Equal(1, _cluster.Restore(node, earlier)));
        _cluster.StartAll();
        AwaitReady();
        ExpectWarning(null);
        Assert.False(RunsEarly());
        Assert.Equal(0, Lease(_cluster, "reminders"));
        _cluster.Clock.JumpWallMs(86_400_000);
        Assert.Equal(hasEarlierBackup ? 1 : 0, Lease(_cluster, "reminders"));

        using var rescue = new SimulatedCluster(1, shards: 2, seed: 8);
        rescue.Restore(rescue[1], later);
        rescue.StartAll();
        rescue.RunFor(6_000);
        Assert.Equal("clock_differs", Assert.Single(rescue[1].Node!.Status().Warnings).Code);
        Assert.Equal(1, Lease(rescue, "later"));
    }

    private void SetClocksAheadFor5Seconds(long ms)
    {
        _cluster.Nodes.ForEach(node => node.Clock.WallOffsetMs = ms);
        _cluster.RunFor(5_000);
        _cluster.Nodes.ForEach(node => node.Clock.WallOffsetMs = 0);
    }

    private void ExpectWarning(string? message)
    {
        _cluster.RunFor(10_000);
        string[] expected = message is null ? [] : [$"clock_differs: {message}"];
        foreach (SimulatedNode node in _cluster.Nodes)
            Assert.Equal(expected, node.Node!.Status().Warnings.Select(warning => $"{warning.Code}: {warning.Message}"));
    }

    private bool RunsEarly()
    {
        EnqueueForTomorrow("mail");
        return Lease(_cluster, "mail") > 0;
    }

    private static int Lease(SimulatedCluster cluster, string queue) =>
        TestCommands.Grants(cluster.Await(cluster.LeaseAsync(cluster[1], queue, maxJobs: 9, waitMs: 1_000), "a lease")).Count;

    private void EnqueueForTomorrow(string queue)
    {
        byte[] name = System.Text.Encoding.UTF8.GetBytes(queue);
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        EnqueueCommand.WriteStart(writer, default, name, single: true, 1);
        new JobSpec
        {
            PayloadKind = PayloadKind.Json,
            Payload = "1"u8,
            RunAtMs = _cluster.Clock.WallUnixMs + 86_400_000,
        }.Write(writer);
        ShardId shard = QueueName.ShardOf(name, 2);
        Assert.Equal(
            ResultCode.Ok,
            _cluster.Await(_cluster[1].Node!.SubmitAsync(shard, CommandType.Enqueue, body), "a job").Code
        );
    }

    private byte[] BackUp()
    {
        using var backup = new MemoryStream();
        var written = new ValueTask<NotAppliedReason>(_cluster[1].Node!.WriteBackupAsync(backup, null, default));
        Assert.Equal(NotAppliedReason.None, _cluster.Await(written, "a backup"));
        return backup.ToArray();
    }

    private void AwaitReady() => _cluster.RunUntil(() => _cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all are ready");
}
