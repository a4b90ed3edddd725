using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.Simulation;

/// <summary>The FsCheck property that every <see cref="SlowRun"/> makes progress, on three and five nodes.</summary>
internal static class SlowProperty
{
    private const int MaxSyncMs = 2_000;
    private const int MaxLinkMs = 500;

    private static readonly Arbitrary<SlowCase> Cases = Arb.From(
        from seed in Gen.Choose(1, int.MaxValue)
        from nodes in Gen.Elements(3, 5)
        from shards in Gen.Elements(1, 1, 2)
        from syncMs in Latencies(nodes, MaxSyncMs)
        from linkMs in Latencies(nodes * (nodes - 1) / 2, MaxLinkMs)
        from hasJitter in Gen.Elements(false, true)
        from diesSilently in Gen.Elements(false, true)
        select new SlowCase((ulong)seed, shards, syncMs, linkMs, hasJitter, diesSilently),
        Smaller
    );

    /// <summary>
    /// Checks the case that FsCheck generates from a replay number. Returns null, or a report of the shrunk failure.
    /// </summary>
    public static string? FindFailure(ulong replay)
    {
        string? failure = null;
        bool Holds(SlowCase slow)
        {
            using var run = new SlowRun(slow);
            var findings = new Findings(_ => "");
            if (findings.Try(run.Execute))
                return true;
            failure =
                $"FAILED  slow cluster {replay}: {slow}\n"
                + $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --slow 1 --replay {replay}\n"
                + findings.All[0].Message;
            return false;
        }

        Prop.ForAll(Cases, Holds).Check(RunProperty.ConfigOf(replay));
        return failure;
    }

    /// <summary>Generates latencies that are all equal, as in a shared incident, or independent. Extremes are frequent.</summary>
    private static Gen<int[]> Latencies(int count, int maxMs)
    {
        Gen<int> one = Gen.OneOf(Gen.Elements(0, 0, maxMs), Gen.Choose(0, maxMs / 5), Gen.Choose(0, maxMs));
        return Gen.OneOf(one.Select(ms => Enumerable.Repeat(ms, count).ToArray()), one.ArrayOf(count), one.ArrayOf(count));
    }

    private static IEnumerable<SlowCase> Smaller(SlowCase slow)
    {
        if (slow.Shards > 1)
            yield return slow with
            {
                Shards = 1,
            };
        if (slow.HasJitter)
            yield return slow with
            {
                HasJitter = false,
            };
        foreach (int[] linkMs in WithZeros(slow.LinkMs))
            yield return slow with
            {
                LinkMs = linkMs,
            };
        foreach (int[] syncMs in WithZeros(slow.SyncMs))
            yield return slow with
            {
                SyncMs = syncMs,
            };
    }

    private static IEnumerable<int[]> WithZeros(int[] latencies)
    {
        if (latencies.Count(ms => ms > 0) > 1)
            yield return new int[latencies.Length];
        for (int i = 0; i < latencies.Length; i++)
        {
            if (latencies[i] > 0)
                yield return [.. latencies[..i], 0, .. latencies[(i + 1)..]];
        }
    }
}
