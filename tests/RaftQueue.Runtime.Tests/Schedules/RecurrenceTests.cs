namespace RaftQueue.Runtime.Tests;

public sealed class RecurrenceTests
{
    private const long Hour = 3_600_000;

    [Theory]
    [InlineData("0 * * * *", 0, 10 * Hour, 10 * Hour)]
    [InlineData("0 * * * *", 0, (10 * Hour) - 1, 9 * Hour)]
    [InlineData("0 0 * * *", 0, 100 * Hour, 96 * Hour)]
    [InlineData(null, 500, 10 * Hour, (9 * Hour) + 500)]
    [InlineData(null, 500, (10 * Hour) + 500, (10 * Hour) + 500)]
    public void AfterALongGapTheLastMissedOccurrenceIsNext(string? cron, long after, long until, long expected)
    {
        Recurrence recurrence = Of(cron);
        Assert.Equal(expected, recurrence.Next(recurrence.BeforeLast(after, until), 1)[0]);
    }

    [Theory]
    [InlineData("0 * * * *")]
    [InlineData(null)]
    public void NothingIsSkippedIfNoOccurrenceWasMissed(string? cron) => Assert.Equal(5, Of(cron).BeforeLast(5, Hour - 1));

    private static Recurrence Of(string? cron)
    {
        if (cron is null)
            return Recurrence.Every(Hour);
        Assert.True(Recurrence.TryFromCron(cron, Jobs.DayMatch.Either, ZoneRules.Utc, out Recurrence? recurrence, out _));
        return recurrence;
    }
}
