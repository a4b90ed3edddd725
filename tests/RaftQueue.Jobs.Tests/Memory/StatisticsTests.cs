using System.Text;
using RaftQueue.Jobs.Statistics;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using Xunit.Abstractions;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests that the statistics stay accurate while they are compacted, and bounded whatever the workload.</summary>
public sealed class StatisticsTests(ITestOutputHelper output)
{
    private JobStatistics _statistics = new(shards: 1);
    private long _index;
    private long _nowMs = 1_800_000_000_000;

    [Fact]
    public void EveryStepHasTheExactCountAndPercentilesWithinASixteenth()
    {
        var random = new Random(1);
        List<(long AtMs, long RunMs)> jobs = [];
        for (int i = 1; i <= 6_000; i++)
        {
            Advance(random.Next(40_000));
            jobs.Add((_nowMs, (long)Math.Pow(2, 25 * random.NextDouble()) - 1));
            Run("q", "t", jobs[^1].RunMs);
            if (i % 500 != 0)
                continue;
            SaveAndLoad();
            Assert.Equal(2, Read("q").Count);
            foreach (SeriesSnapshot series in Read("q"))
            {
                AssertMatches(series, Period.Hour(_nowMs), jobs);
                AssertMatches(series, Period.Day(_nowMs), jobs);
            }
        }

        Advance(86_400_000);
        Assert.Empty(Read("q"));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(10_000, 36, 96)]
    [InlineData(10_000, 500, 12)]
    [InlineData(100_000, 36, 4)]
    public void ADistinctTypeForEveryJobStaysWithin32MiBAndDisplacesNoOtherTeam(int queues, int typeLength, int quarters)
    {
        long peakBytes = 0;
        for (int quarter = 0; quarter < quarters; quarter++)
        {
            Advance(Period.QuarterMs);
            for (int queue = 0; queue < queues; queue++)
                Run($"team.red.{queue}", $"{quarter}-{queue}".PadRight(typeLength), queue);
            // Each of these types is as rare as the other team's, and their queue is the largest of all.
            for (int type = 0; type < 5; type++)
                Run("team.blue.mail", $"{quarter}-{type}", 1);
            if (quarter < 4 || quarter >= quarters - 4)
                peakBytes = Math.Max(peakBytes, new ObjectGraph().Add(_statistics));
        }

        output.WriteLine($"peak: {peakBytes / 1048576.0:F1} MiB");
        Assert.InRange(peakBytes, 8 << 20, 32 << 20);
        Assert.Equal([5 * quarters, .. Enumerable.Repeat(1L, 5 * quarters)], Read("team.blue.mail").Select(Succeeded));
        Assert.All(Read("").Where(series => series.Type is null && series.Queue[5] == 'r'), series =>
            Assert.True(Succeeded(series) == quarters || series.DroppedUntilMs > 0, "missing jobs must be marked")
        );
    }

    [Fact]
    public void AFrequentTypeOutlastsRareOnesAndADroppedTypeIsMarked()
    {
        for (int i = 0; i < 5_000; i++)
        {
            Advance(1_000);
            Run("q", i % 100 == 0 ? "frequent" : $"{i}", 1);
        }

        Run("q", "1", 1);
        Assert.InRange(Read("q").Count, 500, QueueStatistics.MaxTypes + 1);
        Assert.Equal(5_001, Succeeded(Read("q")[0]));
        Assert.Equal((50, 0), (Succeeded(Read("q", "frequent")[0]), Read("q", "frequent")[0].DroppedUntilMs));
        Assert.NotEqual(0, Read("q", "1")[0].DroppedUntilMs);
    }

    private static void AssertMatches(SeriesSnapshot series, Period period, List<(long AtMs, long RunMs)> jobs)
    {
        Tally[] steps = [.. Enumerable.Range(0, period.Steps).Select(_ => new Tally())];
        series.AddTo(period, new Tally(), steps);
        ILookup<long, long> byStep = jobs.ToLookup(job => job.AtMs - (job.AtMs % period.StepMs), job => job.RunMs);
        foreach ((int i, Tally step) in steps.Index())
        {
            long[] times = [.. byStep[period.StartOf(i)].Order()];
            Assert.Equal(times.Length, step[Measure.Succeeded]);
            foreach (int percentile in times.Length > 0 ? [50, 95] : Array.Empty<int>())
            {
                long exact = times[(int)Math.Ceiling(times.Length * percentile / 100.0) - 1];
                Assert.InRange(step.RunMs(percentile)!.Value, exact - (exact / 16), exact + (exact / 16));
            }
        }
    }

    private void Advance(long milliseconds) => _statistics.BeginEntry(default, new LogIndex(++_index), _nowMs += milliseconds);

    private void Run(string queue, string type, long runMs)
    {
        _statistics.QueueOf(Encoding.UTF8.GetBytes(queue)).Leased("a-host-with-a-long-name:12345"u8, _nowMs);
        Tally tally = _statistics.TallyOf(Encoding.UTF8.GetBytes(queue), Encoding.UTF8.GetBytes(type));
        tally.AddWait(5);
        tally.AddRun(runMs);
        tally.Add(Measure.RunMs, runMs);
        tally.Add(Measure.Succeeded);
    }

    private IReadOnlyList<SeriesSnapshot> Read(string queue, string? type = null) =>
        _statistics
            .Snapshot(Encoding.UTF8.GetBytes(queue), [.. QueuePatterns.All], type is null ? null : Encoding.UTF8.GetBytes(type))
            .Series;

    private long Succeeded(SeriesSnapshot series)
    {
        var total = new Tally();
        series.AddTo(Period.Day(_nowMs), total);
        return total[Measure.Succeeded];
    }

    private void SaveAndLoad()
    {
        using var writer = new BinaryWriter(new MemoryStream());
        _statistics.Write(writer);
        writer.BaseStream.Position = 0;
        using var reader = new BinaryReader(writer.BaseStream);
        _statistics = JobStatistics.Read(reader, shards: 1);
    }
}
