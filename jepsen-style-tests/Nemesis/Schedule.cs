using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.Nemesis;

/// <summary>The faults of a run, in the order in which they start.</summary>
internal sealed record Schedule(IReadOnlyList<Fault> Faults)
{
    private const int MaxDurationMs = 4_000;
    private const int MaxCalmMs = 2_500;
    private const int MinDelayMs = 200;
    private const string NoFaults = "none";

    /// <summary>
    /// Generates schedules of at most <c>seconds</c>. Each round contains a fault from every generator once, in random order, and
    /// gives it its times. One fault in four starts before the previous one is healed.
    /// </summary>
    public static Gen<Schedule> Generate(IReadOnlyList<Gen<Fault>> round, int seconds) =>
        from rounds in Gen.Shuffle<Gen<Fault>>([.. round]).ArrayOf(1 + (seconds / round.Count))
        from faults in Gen.CollectToArray(rounds.SelectMany(faults => faults), WithTimes)
        select Within(seconds, faults);

    /// <summary>Returns FsCheck's seed, which is a pair of numbers of which the second must be odd.</summary>
    public static Rnd RandomOf(int seed) => new((ulong)seed, (2 * (ulong)seed) + 1);

    /// <summary>Parses the format that <see cref="ToString"/> writes.</summary>
    /// <exception cref="FormatException">The text is invalid.</exception>
    public static Schedule Parse(string text) =>
        new(text == NoFaults ? [] : [.. text.Split(';', StringSplitOptions.TrimEntries).Select(Fault.Parse)]);

    /// <summary>
    /// Returns the list without each of its chunks, from halves down to single items. The last items go first, because a fault
    /// after the failure cannot have caused it.
    /// </summary>
    public static IEnumerable<IReadOnlyList<T>> WithoutChunks<T>(IReadOnlyList<T> items)
    {
        for (int size = items.Count / 2; size > 0; size /= 2)
        {
            for (int end = items.Count; end > 0; end -= size)
                yield return [.. items.Where((_, index) => index < end - size || index >= end)];
        }
    }

    public override string ToString() => Faults.Count == 0 ? NoFaults : string.Join("; ", Faults);

    /// <summary>Returns the candidates for shrinking, each of which has at least one fault.</summary>
    public IEnumerable<Schedule> Shorter() => WithoutChunks(Faults).Select(faults => new Schedule(faults));

    /// <summary>Shrinks a failing schedule and returns the shortest one that was seen to fail.</summary>
    /// <param name="fails">Runs one schedule and returns whether it fails. Returns false once time is up.</param>
    public Schedule Shortest(Func<Schedule, bool> fails)
    {
        Schedule shortest = this;
        while (shortest.Shorter().FirstOrDefault(fails) is { } shorter)
            shortest = shorter;
        return shortest;
    }

    private static Schedule Within(int seconds, IEnumerable<(Fault Fault, int NextMs)> faults)
    {
        var schedule = new List<Fault>();
        int atMs = 0;
        int afterMs = 1_000;
        foreach ((Fault fault, int nextMs) in faults)
        {
            atMs += afterMs;
            if (atMs + fault.DurationMs > seconds * 1000)
                break;
            schedule.Add(fault with { AfterMs = afterMs });
            afterMs = nextMs;
        }

        return new Schedule(schedule);
    }

    private static Gen<(Fault Fault, int NextMs)> WithTimes(Gen<Fault> faults) =>
        from fault in faults
        from durationMs in Tenths(500, MaxDurationMs)
        from nextMs in Gen.Frequency(
            (3, Tenths(500, MaxCalmMs).Select(calm => durationMs + calm)),
            (1, Tenths(MinDelayMs, durationMs))
        )
        select (fault with { DurationMs = durationMs }, nextMs);

    /// <summary>Generates milliseconds in multiples of 100, which keeps schedules short to write.</summary>
    private static Gen<int> Tenths(int minMs, int maxMs) => Gen.Choose(minMs / 100, maxMs / 100).Select(tenths => 100 * tenths);
}
