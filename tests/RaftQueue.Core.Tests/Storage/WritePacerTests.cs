namespace RaftQueue.Storage.Tests;

public sealed class WritePacerTests
{
    private const long MiB = 1024 * 1024;
    private const long SliceBytes = MiB / 4;
    private const long StepMicroseconds = 100;

    [Theory]
    [InlineData(8)]
    [InlineData(64)]
    [InlineData(1024)]
    public void AWriteOfAnySizeEndsWithinHalfOfTheInterval(long totalMiB) =>
        Assert.InRange(Run(totalMiB, entryBytes: 200_000).LogBytes, Math.Min(totalMiB, 64) * MiB * 0.4, 32.5 * MiB);

    [Fact]
    public void AModerateLoadSpreadsTheWriteEvenly() => Assert.InRange(Run(64, entryBytes: 20_000).MinGap, 5_000, 20_000);

    [Theory]
    [InlineData(64)]
    [InlineData(1024)]
    public void ALightLoadDelaysTheWriteOnlyBySeconds(long totalMiB) =>
        Assert.InRange(Run(totalMiB, entryBytes: 100).Microseconds, 3_000_000, 5_000_000);

    [Fact]
    public void AnIdleLogDoesNotDelayTheWrite() => Assert.Equal(256 * StepMicroseconds, Run(64, entryBytes: 0).Microseconds);

    [Fact]
    public void ALogThatWaitsForASlowDiskIsNotIdle()
    {
        var fixture = new WalFixture();
        WriteAheadLog wal = fixture.Open();
        var wasIdle = new List<bool>();
        fixture.Disk.OnOperation = (_, _) =>
        {
            fixture.Clock.AdvanceMs(500);
            wasIdle.Add(wal.Activity.IsIdle(fixture.Clock.MonotonicMicroseconds));
        };
        wal.Append(default, TestEntries.Range(0, 1, 1, 1, 100));
        wal.RunOnce();
        Assert.Equal([false, false], wasIdle);
    }

    /// <summary>Writes in virtual time, while the log receives 200 entries per second.</summary>
    private static (long Microseconds, long LogBytes, long MinGap) Run(long totalMiB, int entryBytes)
    {
        var log = new LogActivity();
        var pacer = new WritePacer(log, totalMiB * MiB, 64 * MiB, startMicroseconds: 0);
        var slices = new List<long>();
        long now = 0;
        for (; slices.Count * SliceBytes < totalMiB * MiB; now += StepMicroseconds)
        {
            if (entryBytes > 0 && now % 5_000 == 0)
                log.Record(entryBytes, now);
            if (pacer.PausedUntil(now) is not null)
                continue;
            slices.Add(now);
            pacer.RecordSlice(SliceBytes, now, now + StepMicroseconds);
        }

        return (now, log.WrittenBytes, slices.Zip(slices.Skip(1), (one, next) => next - one).Min());
    }
}
