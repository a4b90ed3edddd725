using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.Partition;

/// <summary>The faults of a run, in the order in which they start.</summary>
internal sealed record Schedule(IReadOnlyList<Fault> Faults)
{
    private const int MaxDurationMs = 4_000;
    private const int MaxCalmMs = 2_500;

    /// <summary>
    /// Generates a schedule from a seed with FsCheck. Each round contains every kind once, in random order. One fault in four
    /// starts before the previous one is healed.
    /// </summary>
    public static Schedule Draw(ulong seed, int nodes, int seconds, IReadOnlyList<FaultKind> kinds)
    {
        int rounds = 1 + (seconds * 1000 / kinds.Count / 1_000);
        Gen<FaultKind[]> order = Gen.CollectToArray(Enumerable.Range(0, rounds), _ => Gen.Shuffle<FaultKind>([.. kinds]))
            .Select(all => all.SelectMany(round => round).ToArray());
        Gen<(Fault Fault, int NextMs)[]> faults = order.SelectMany(all => Gen.CollectToArray(all, kind => Of(kind, nodes)));
        // FsCheck's seed is a pair of numbers, of which the second must be odd.
        (Fault Fault, int NextMs)[] generated = faults.Sample(1, new Rnd(seed, (2 * seed) + 1), 1).Single();
        var schedule = new List<Fault>();
        int atMs = 0;
        int afterMs = 1_000;
        foreach ((Fault fault, int nextMs) in generated)
        {
            atMs += afterMs;
            if (atMs + fault.DurationMs > seconds * 1000)
                break;
            schedule.Add(fault with { AfterMs = afterMs });
            afterMs = nextMs;
        }

        return new Schedule(schedule);
    }

    /// <summary>Parses the format that <see cref="ToString"/> writes.</summary>
    /// <exception cref="FormatException">The text is invalid.</exception>
    public static Schedule Parse(string text) => new([.. text.Split(';', StringSplitOptions.TrimEntries).Select(Fault.Parse)]);

    public override string ToString() => string.Join("; ", Faults);

    /// <summary>
    /// Shrinks a failing schedule and returns the shortest one that was seen to fail. It removes chunks, from halves down to
    /// single faults, as long as the rest still fails. FsCheck's shrinker is not used, because it treats any exception as a
    /// failure and would spend minutes shrinking an error in the test itself.
    /// </summary>
    /// <param name="fails">Runs one schedule and returns whether it fails. Returns false once time is up.</param>
    public Schedule Shortest(Func<Schedule, bool> fails)
    {
        Schedule shortest = this;
        while (shortest.Shorter().FirstOrDefault(fails) is { } shorter)
            shortest = shorter;
        return shortest;
    }

    private IEnumerable<Schedule> Shorter()
    {
        for (int size = Faults.Count / 2; size > 0; size /= 2)
        {
            // Try removing the last faults first, because faults injected after the failure cannot have caused it.
            for (int end = Faults.Count; end > 0; end -= size)
                yield return new Schedule([.. Faults.Where((_, index) => index < end - size || index >= end)]);
        }
    }

    private static Gen<(Fault Fault, int NextMs)> Of(FaultKind kind, int nodes) =>
        from hitsLeader in Gen.Elements(true, true, false)
        from node in Gen.Choose(1, nodes)
        from isDeaf in Gen.Elements(true, false)
        from durationMs in Tenths(500, MaxDurationMs)
        from nextMs in Gen.Frequency((3, Tenths(500, MaxCalmMs).Select(calm => durationMs + calm)), (1, Tenths(200, durationMs)))
        select (
            new Fault(
                kind,
                hitsLeader || kind == FaultKind.Ring ? null : node,
                isDeaf && kind == FaultKind.OneWay,
                0,
                durationMs
            ),
            nextMs
        );

    /// <summary>Generates milliseconds in multiples of 100, which keeps schedules short to write.</summary>
    private static Gen<int> Tenths(int minMs, int maxMs) => Gen.Choose(minMs / 100, maxMs / 100).Select(tenths => 100 * tenths);
}
