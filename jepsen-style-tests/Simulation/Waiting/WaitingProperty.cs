using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.Simulation;

/// <summary>The FsCheck property that waiting is bounded in every <see cref="WaitingRun"/>, on one shard and on four.</summary>
internal static class WaitingProperty
{
    private const int MaxJobMs = 600_000;
    private const int MaxWaitMs = 60_000;

    /// <summary>Limits the number of requests in a run with long jobs.</summary>
    private const int MaxPollsPerJob = 200;

    private static readonly Arbitrary<WaitingCase> Cases = Arb.From(
        from seed in Gen.Choose(1, int.MaxValue)
        from shards in Gen.Elements(1, 4, 4)
        from scaleMs in Gen.Elements(100, 3_000, 10_000, 30_000, 30_000, MaxJobMs)
        from jobMs in Gen.Choose(scaleMs / 10, scaleMs)
        from queues in Gen.Choose(1, 3)
        from limits in Some(Limit(jobMs), 1, 3)
        from kinds in Some(Kind(queues, limits.Length), 2, 6)
        from dedicated in Gen.CollectToArray(Enumerable.Range(0, queues).Select(queue => Worker([queue], jobMs)))
        from general in Some(Gen.Shuffle(Enumerable.Range(0, queues)).SelectMany(order => Worker(order, jobMs)), 1, 2)
        from workers in Gen.Elements<WaitingCase.Worker[]>(dedicated, dedicated, general, [.. dedicated, .. general])
        from hasGroups in Gen.Elements(false, false, true)
        select new WaitingCase((ulong)seed, shards, jobMs, limits, kinds, workers, hasGroups),
        Smaller
    );

    /// <summary>
    /// Checks the case that FsCheck generates from a replay number. Returns null, or a report of the shrunk failure.
    /// </summary>
    public static string? FindFailure(ulong replay)
    {
        string? failure = null;
        bool Holds(WaitingCase waiting)
        {
            using var run = new WaitingRun(waiting);
            var findings = new Findings(_ => "");
            if (findings.Try(run.Execute))
                return true;
            failure =
                $"FAILED  bounded waiting {replay}: {waiting}\n"
                + $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --waiting 1 --replay {replay}\n"
                + $"{findings.All[0].Message}\n{run.Report}";
            return false;
        }

        Prop.ForAll(Cases, Holds).Check(RunProperty.ConfigOf(replay));
        return failure;
    }

    private static Gen<T[]> Some<T>(Gen<T> one, int min, int max) => Gen.Choose(min, max).SelectMany(count => one.ArrayOf(count));

    private static Gen<WaitingCase.NamedLimit> Limit(int jobMs) =>
        Gen.Frequency(
            (4, Gen.Elements(1, 1, 2, 5, 100).Select(concurrency => new WaitingCase.NamedLimit(concurrency, null))),
            (1, Gen.Choose(jobMs / 4, 2 * jobMs).Select(ms => new WaitingCase.NamedLimit(null, Math.Max(ms, 100))))
        );

    private static Gen<WaitingCase.JobKind> Kind(int queues, int limits) =>
        from queue in Gen.Choose(0, queues - 1)
        from priority in Gen.Elements(0, 0, 0, 9)
        from count in Gen.Elements(0, 1, 1, 1, 1, 2)
        from order in Gen.Shuffle(Enumerable.Range(0, limits))
        select new WaitingCase.JobKind(queue, priority, [.. order.Take(count).Order()]);

    private static Gen<WaitingCase.Worker> Worker(int[] queues, int jobMs) =>
        from slots in Gen.Elements(1, 1, 2, 5)
        from waitMs in Gen.OneOf(Gen.Constant(0), Gen.Choose(1, 2_000), Gen.Choose(2_000, MaxWaitMs))
        from pauseMs in Gen.OneOf(Gen.Constant(0), Gen.Constant(0), Gen.Choose(0, 4_000))
        from carriesAcks in Gen.Elements(false, true)
        select new WaitingCase.Worker(
            queues,
            slots,
            waitMs,
            Math.Max(pauseMs, 5 + (jobMs / MaxPollsPerJob) - waitMs),
            carriesAcks
        );

    private static IEnumerable<WaitingCase> Smaller(WaitingCase waiting) =>
        WithoutOne(waiting.Kinds)
            .Select(kinds => waiting with { Kinds = kinds })
            .Concat(WithoutOne(waiting.Workers).Select(workers => waiting with { Workers = workers }));

    private static IEnumerable<T[]> WithoutOne<T>(T[] items) =>
        Enumerable.Range(0, items.Length > 1 ? items.Length : 0).Select(T[] (i) => [.. items[..i], .. items[(i + 1)..]]);
}
