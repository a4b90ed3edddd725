using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;

namespace RaftQueue.Simulation.Tests;

/// <summary>Runs a few simulator seeds. jepsen-style-tests/Simulation/run.sh runs many more.</summary>
public sealed class SeedTests(ITestOutputHelper output)
{
    /// <summary>
    /// The number of seeds to run: enough for every network effect and page comparison that the test asserts on to occur.
    /// </summary>
    private const ulong Seeds = 16;

    [Theory]
    [InlineData(Seeds + 1)]
    [InlineData(Seeds + 2)]
    [InlineData(Seeds + 3)]
    public void ASeedViolatesNoProperty(ulong seed)
    {
        SeedOutcome outcome = SeedOutcome.Of(seed, () => new SeedRun(seed));
        Assert.True(outcome.Passed, outcome.Failure);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void SeededFaultsViolateNoProperty()
    {
        var watch = Stopwatch.StartNew();
        var totals = new RunTotals();
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            ulong present = seed;
            SeedOutcome outcome = SeedOutcome.Of(present, () => new SeedRun(present));
            Assert.True(outcome.Passed, outcome.Failure);
            totals.Add(outcome);
        }

        output.WriteLine(totals.Summary(watch.Elapsed, watch.Elapsed));
        Assert.True(totals.Pages.Times > 20 * totals.Passed, "pages must be compared frequently");
        Assert.True(totals.Pages.HighestIndex > 1_000, "pages must be compared at high log indexes");
        Assert.Equal(totals.Passed, totals.Tally.RunsThatEvict);
        Assert.True(totals.Pages.Checkpoints > 0, "checkpoint pages must be compared");
        Assert.All(Enum.GetValues<NetworkEffect>(), kind =>
            Assert.InRange(totals.Tally.NetworkEffects.RunsWith(kind), 1, totals.Passed - 1)
        );
        Assert.True(totals.Tally.CallsDuringMajority > totals.Passed, "clients continue while only a majority is healed");
        string[] longJobs =
        [
            "leases with a resume state",
            "Complete",
            "waits Ok",
            "waits Rejected",
            "lease requests with prefetch",
        ];
        Assert.All(longJobs, what => Assert.True(totals.Tally.Accepted.GetValueOrDefault(what) > 0, what));
        string[] events =
        [
            "mixed runs",
            "rollbacks",
            "version stops",
            "automatic upgrades",
            "requests completed",
            "requests rejected as unsupported",
        ];
        Assert.All(events, what => Assert.True(totals.Tally.Upgrades.GetValueOrDefault(what) > 0, what));
        AssertWorkersFinishAndPrefetch(totals.Tally);
    }

    /// <summary>
    /// Tests that a seed produces the same run in another process, for every kind of fault. The test searches for seeds that
    /// cover the kinds, because any change to the server changes which faults a seed can inject.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task DeterminismASeedIsTheSameRunInEveryProcess()
    {
        HashSet<FaultKind> missing = [.. Enum.GetValues<FaultKind>().Where(kind => kind != FaultKind.LoseMessages)];
        for (ulong seed = 1; missing.Count > 0 && seed <= 500; seed++)
        {
            FaultSchedule schedule = FaultSchedule.Draw(SeedPlan.Draw(new RandomStreams(seed)), new RandomStreams(seed));
            if (!schedule.Events.Any(fault => missing.Contains(fault.Kind)))
                continue;
            SeedOutcome here = SeedOutcome.Of(seed, () => new SeedRun(seed));
            if (!missing.Overlaps(here.Faults.Keys))
                continue;
            missing.ExceptWith(here.Faults.Keys);
            string there = await HashOfAnotherProcessAsync(seed);
            Assert.StartsWith($"hash {here.Hash:x16}, {here.Events} events", there, StringComparison.Ordinal);
        }

        Assert.Empty(missing);
    }

    private static void AssertWorkersFinishAndPrefetch(RunTally tally)
    {
        int Finishing(string what) => tally.Accepted.GetValueOrDefault($"finishing leases {what}");
        Assert.True(Finishing("granted") > 10 * tally.Runs, "lease requests must carry outcomes frequently");
        Assert.True(2 * Finishing("granted in the entry of an outcome") > Finishing("granted"), "most must share an entry");
        string[] cases =
        [
            "granted under a key",
            "granted prefetched jobs",
            "empty after a wait",
            "replayed",
            "with replayed outcomes",
            "with outcomes for another shard",
            "with an unknown result",
        ];
        Assert.All(cases, what => Assert.True(Finishing(what) > 0, what));
        string[] prefetched = ["prefetch", "prefetch with a group", "prefetch with a timeout"];
        Assert.All(prefetched, what => Assert.True(tally.Steered[what] > tally.Runs, what));
    }

    private static async Task<string> HashOfAnotherProcessAsync(ulong seed)
    {
        string simulation = Path.Combine(AppContext.BaseDirectory, "RaftQueue.Simulation.dll");
        var start = new ProcessStartInfo("dotnet") { RedirectStandardOutput = true, UseShellExecute = false };
        foreach (string argument in (string[])[simulation, "--seed", seed.ToString(CultureInfo.InvariantCulture)])
            start.ArgumentList.Add(argument);
        using Process process = Process.Start(start)!;
        string text = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
        return text.Split('\n').Single(line => line.StartsWith("hash ", StringComparison.Ordinal));
    }
}
