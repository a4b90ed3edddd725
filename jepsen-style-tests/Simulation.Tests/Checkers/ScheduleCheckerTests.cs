using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests the check that each occurrence of a schedule creates one job (P12). The schedule is created at 100 ms with a period of
/// one second, and log entry N has the timestamp N · 100 ms.
/// </summary>
public sealed class ScheduleCheckerTests
{
    private static readonly Operation Put = Call(OperationKind.PutSchedule, 1, everyMs: 1_000);

    [Theory]
    [InlineData(2_100, true)]
    [InlineData(1_100, false)]
    public void AnOccurrenceHasNoJobOnlyIfItWasRejected(long rejectedMs, bool holds) =>
        Expect(holds, [Put], [11, 31], rejectedMs);

    [Theory]
    [InlineData(25, true)]
    [InlineData(20, false)]
    public void AnOccurrenceHasNoJobOnlyIfTheScheduleWasStillPaused(int resumedAt, bool holds) =>
        Expect(holds, [Put, Call(OperationKind.PauseSchedule, 15), Call(OperationKind.ResumeSchedule, resumedAt)], [11, 31]);

    [Fact]
    public void APausedScheduleDoesNotFire() => Expect(holds: false, [Put, Call(OperationKind.PauseSchedule, 15)], [11, 21]);

    [Theory]
    [InlineData(new[] { 11, 15, 21 }, true)]
    [InlineData(new[] { 11, 21 }, false)]
    [InlineData(new[] { 11, 15, 15, 21 }, false)]
    public void AManualRunCreatesOneJobAndDoesNotShiftTheSchedule(int[] firedAt, bool holds) =>
        Expect(holds, [Put, Call(OperationKind.RunSchedule, 15)], firedAt);

    private static Operation Call(OperationKind kind, int index, long? everyMs = null) =>
        new()
        {
            Id = index,
            Kind = kind,
            Shard = default,
            InvokedNs = index,
            Schedule = "s",
            EveryMs = everyMs,
            Index = new LogIndex(index),
        };

    private static void Expect(bool holds, Operation[] calls, int[] firedAt, long rejectedMs = 0)
    {
        FiredJob[] jobs = [.. firedAt.Select(index => new FiredJob("s", index * 100, new LogIndex(index)))];
        void Check() => ScheduleChecker.CheckSchedule(calls, jobs, new HashSet<long> { rejectedMs }, index => index.Value * 100);
        if (holds)
            Check();
        else
            Assert.Equal("P12", Assert.Throws<PropertyViolatedException>(Check).Property);
    }
}
