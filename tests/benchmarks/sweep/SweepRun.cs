using System.Diagnostics;
using RaftQueue.Suites.Outbox;

namespace RaftQueue.Sweep;

/// <summary>Runs the rows in turn, each on a new cluster, so that no row pays for the jobs of another.</summary>
internal sealed class SweepRun(int seed, double scale)
{
    private static readonly TimeSpan RowTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Prints the report, and returns whether every row has passed.</summary>
    public async Task<bool> RunAsync(Row[] rows, int rounds, CancellationToken stop)
    {
        string program = Environment.GetEnvironmentVariable("RAFTQUEUE_PUBLISHED") ?? "the ordinary build";
        Console.WriteLine($"Measuring {program} with --seed {seed} --scale {scale} --rounds {rounds}");
        using var database = new Database();
        var report = new Report();
        foreach (Row row in Enumerable.Repeat(rows, rounds).SelectMany(round => round).Where(row => !report.HasFailed(row)))
        {
            var clock = Stopwatch.StartNew();
            int size = Math.Max(10, (int)(row.Size * scale));
            try
            {
                using var site = new Site(database);
                (Cost usual, Cost large) = await Task.Run(() => MeasureAsync(row, size, site), stop).WaitAsync(RowTimeout, stop);
                report.Add(row, size, usual, large);
                Console.Error.WriteLine($"{clock.Elapsed.TotalSeconds, 6:0.0} s  {row.Name}");
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                report.Fail(row, exception.Message);
                Console.Error.WriteLine($"  FAILED  {row.Name}: {exception}");
            }
        }

        report.Print();
        return !rows.Any(report.HasFailed);
    }

    private async Task<(Cost Usual, Cost Large)> MeasureAsync(Row row, int size, Site site)
    {
        await site.StartAsync(row);
        Trial warmUp = await TryAsync(size / 10);
        // The warm-up of a command paid for the same start, so the difference is the cost of the further items.
        Cost start = warmUp.StartedProcess ? warmUp.Cost : default;
        return ((await TryAsync(size)).Cost.Minus(start).PerItem, (await TryAsync(size * 10)).Cost.Minus(start).PerItem);

        async Task<Trial> TryAsync(int trialSize)
        {
            var trial = new Trial(site, trialSize, seed);
            await row.RunAsync(trial);
            Assert.True(trial.Cost.Items > 0, "The row has measured nothing.");
            return trial;
        }
    }
}
