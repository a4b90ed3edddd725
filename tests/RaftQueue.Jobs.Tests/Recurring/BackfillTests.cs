using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Recurring.ScheduleShard;

namespace RaftQueue.Jobs.Tests.Recurring;

public sealed class BackfillTests : IDisposable
{
    private readonly ScheduleShard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void TheCommandNeedsVersion5(byte version, bool exists) =>
        Assert.Equal(exists, CommandType.BackfillSchedule.ExistsIn(version));

    [Fact]
    public void ItRepeatsOccurrencesDespiteAPauseAndAnUnfinishedJob()
    {
        _shard.Put(Daily with { SkipsOverlap = true });
        _shard.RunTo(1);
        _shard.Try(CommandType.PauseSchedule, Bodies.Schedule("s"));
        Assert.Equal(ResultCode.Ok, _shard.Backfill(0, 1));
        Assert.Equal([1, 0, 1], _shard.Fired);
    }

    [Theory]
    [InlineData(UniqueUntil.Finished, 0, ResultCode.UniqueConflict)]
    [InlineData(UniqueUntil.Window, 3, ResultCode.UniqueConflict)]
    [InlineData(UniqueUntil.Window, 1, ResultCode.Ok)]
    public void AUniqueKeyDropsNoOccurrence(UniqueUntil until, int windowDays, ResultCode expected)
    {
        _shard.Put(
            Daily with
            {
                Job = new()
                {
                    Key = "k",
                    Until = until,
                    WindowMs = windowDays * DayMs,
                },
            }
        );
        Assert.Equal(expected, _shard.Backfill(-2, -1, 0));
        Assert.Equal(expected == ResultCode.Ok ? 3 : 0, _shard.Fired.Count);
    }

    [Theory]
    [InlineData(16, ResultCode.Ok)]
    [InlineData(17, ResultCode.BackfillTooLarge)]
    public void TheJobsHaveAtMost16MiB(int count, ResultCode expected)
    {
        _shard.Put(
            Daily with
            {
                Job = new() { Payload = new string('x', (1 << 20) - 1_000), Bytes = true },
            }
        );
        Assert.Equal(expected, _shard.Backfill([.. Enumerable.Range(-count, count)]));
        Assert.Equal(expected == ResultCode.Ok ? count : 0, _shard.Fired.Count);
    }

    [Fact]
    public void AFullShardRejectsIt()
    {
        _shard.Put(Daily);
        _shard.Try(CommandType.Settings, Bodies.Settings(new() { StateHighWaterPages = 1 }));
        Assert.Equal(ResultCode.StateFull, _shard.Backfill(-1));
    }
}
