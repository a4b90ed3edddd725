using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests the check that each occurrence of a schedule creates one job (P12). The schedule is created at 100 ms with a period of
/// one second, and log entry N has the timestamp N · 100 ms.
/// </summary>
public sealed class ScheduleCheckerTests
{
    private static readonly Operation Put = PutAt(1);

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

    [Theory]
    [InlineData(new[] { 25, 35 }, true)]
    [InlineData(new[] { 15, 25, 35 }, false)]
    [InlineData(new[] { 35 }, false)]
    [InlineData(new[] { 25, 35, 45 }, false)]
    public void JobsBeginAtTheStartAndStopBeforeTheEnd(int[] firedAt, bool holds) =>
        Expect(holds, [PutAt(1, startMs: 2_500, endMs: 4_500)], firedAt);

    [Theory]
    [InlineData(601, true)]
    [InlineData(602, false)]
    public void ACreationFiresAStartThatIsAtMostAMinuteOld(int createdAt, bool holds) =>
        Expect(holds, [PutAt(createdAt, startMs: 100)], [new FiredJob("s", 100, new LogIndex(603))]);

    [Theory]
    [InlineData(new[] { 11, 21 }, true)]
    [InlineData(new[] { 11 }, false)]
    public void AScheduleEndsOnlyAfterItsLastJob(int[] firedAt, bool holds)
    {
        Operation resume = Call(OperationKind.ResumeSchedule, 30);
        resume.SeenSchedule = new(Tag: null, DoneBeforeMs: 2_500);
        Expect(holds, [PutAt(1, endMs: 2_500), resume], firedAt);
    }

    [Theory]
    [InlineData(14, new[] { 11, 21, 31 }, true)]
    [InlineData(14, new[] { 11, 31 }, false)]
    [InlineData(25, new[] { 11, 31 }, true)]
    [InlineData(25, new[] { 11, 41 }, false)]
    public void AnExtensionOmitsOnlyTheOccurrencesSinceAPassedEnd(int extendedAt, int[] firedAt, bool holds) =>
        Expect(holds, [PutAt(1, endMs: 1_500), PutAt(extendedAt)], firedAt);

    [Fact]
    public void AnExtensionBringsNoOccurrenceBack() =>
        Expect(holds: false, [PutAt(1, endMs: 1_000), PutAt(25)], [new FiredJob("s", 1_100, new LogIndex(26))]);

    [Theory]
    [InlineData(new long[] { 1_100, 2_100 }, true)]
    [InlineData(new long[] { 1_100 }, false)]
    [InlineData(new long[] { 1_100, 2_100, 3_100 }, false)]
    public void ABackfillCreatesExactlyItsOccurrences(long[] times, bool holds)
    {
        Operation backfill = Call(OperationKind.BackfillSchedule, 702);
        backfill.Period = (1_100, 3_100);
        Expect(holds, [PutAt(701, startMs: 100), backfill], [.. times.Select(time => new FiredJob("s", time, backfill.Index))]);
    }

    [Theory]
    [InlineData(ResultCode.Ok, ResultCode.VersionMismatch, true)]
    [InlineData(ResultCode.Ok, ResultCode.Ok, false)]
    [InlineData(ResultCode.VersionMismatch, ResultCode.Ok, false)]
    public void OfTwoChangesWithTheCurrentTagOnlyTheFirstSucceeds(ResultCode first, ResultCode second, bool holds)
    {
        Operation[] puts = [PutAt(1), PutAt(2, endMs: 5_000), PutAt(3, endMs: 6_000)];
        puts[0].SeenSchedule = new(Tag: 77, DoneBeforeMs: 0);
        (puts[1].Condition, puts[1].Code, puts[2].Condition, puts[2].Code) = (new(77), first, new(77), second);
        Expect(holds, puts, firedAt: []);
    }

    private static Operation PutAt(int index, long? startMs = null, long? endMs = null) =>
        Call(OperationKind.PutSchedule, index, new(EveryMs: 1_000, StartAtMs: startMs, EndAtMs: endMs));

    private static Operation Call(OperationKind kind, int index, RequestedTiming? timing = null) =>
        new()
        {
            Id = index,
            Kind = kind,
            Shard = default,
            InvokedNs = index,
            Schedule = "s",
            Timing = timing,
            Index = new LogIndex(index),
        };

    private static void Expect(bool holds, Operation[] calls, int[] firedAt, long rejectedMs = 0) =>
        Expect(holds, calls, [.. firedAt.Select(index => new FiredJob("s", index * 100, new LogIndex(index)))], rejectedMs);

    private static void Expect(bool holds, Operation[] calls, FiredJob[] jobs, long rejectedMs = 0)
    {
        void Check() => ScheduleChecker.CheckSchedule(calls, jobs, new HashSet<long> { rejectedMs }, index => index.Value * 100);
        if (holds)
            Check();
        else
            Assert.Equal("P12", Assert.Throws<PropertyViolatedException>(Check).Property);
    }
}
