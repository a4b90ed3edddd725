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
    /// Jobs need a customer's limit (0 to 2), a service's (3 and 4), or both. One job of the first customer arrives among
    /// backlogs, perhaps during that customer's long export, and urgent jobs arrive later.
    /// </summary>
    private static readonly Arbitrary<WaitingCase> UnevenCases = Arb.From(
        from seed in Gen.Choose(1, int.MaxValue)
        from shards in Gen.Elements(1, 4)
        from jobMs in Gen.Elements(2_000, 5_000, 10_000, 30_000)
        from queues in Gen.Elements(1, 1, 2, 3)
        from customer in Gen.Elements(1, 2).Select(permits => new WaitingCase.NamedLimit(permits, null, IsPattern: true))
        from services in Gen.OneOf(Gen.Constant(new WaitingCase.NamedLimit(1, null)), Limit(jobMs)).ArrayOf(2)
        from exports in Some(
            Arrival(
                    queues,
                    [
                        [0],
                    ],
                    [0],
                    [0],
                    customer.Concurrency
                )
                .Select(kind => kind with { DurationMs = 60_000 + (20 * jobMs) }),
            0,
            1
        )
        from invoice in Arrival(
            queues,
            [
                [0, 3],
                [0, 3],
                [0, 3, 4],
            ],
            [0, 5, 5, 9],
            [6_000],
            count: 1
        )
        from rivalLimits in Gen.Elements<int[][]>(
            [
                [0, 4],
                [1, 3],
                [2, 3],
            ],
            [
                [1, 3],
                [2, 3],
            ],
            [
                [3],
            ]
        )
        from rivals in Gen.CollectToArray(rivalLimits.Select(limits => Arrival(queues, [limits], [0], [3_000, 8_000], null)))
        from others in Some(
            Arrival(
                queues,
                [
                    [0, 4],
                    [1, 3],
                    [1, 4],
                    [3],
                    [0],
                ],
                [0],
                [0, 8_000],
                null
            ),
            0,
            1
        )
        from urgent in Some(
            Arrival(
                queues,
                [
                    [3],
                    [3],
                    [0],
                    [1, 3],
                    [],
                ],
                [9],
                [20_000, 12_000 + (4 * jobMs)],
                count: 2
            ),
            1,
            2
        )
        from workers in Gen.CollectToArray(Enumerable.Range(0, queues).Select(queue => Worker([queue], jobMs)))
        select new WaitingCase(
            (ulong)seed,
            shards,
            jobMs,
            [customer, customer, customer, .. services],
            [.. exports, invoice, .. rivals, .. others, .. urgent],
            [.. workers.Select(worker => worker with { Slots = 4 * worker.Slots })],
            HasGroups: false
        ),
        Smaller
    );

    /// <summary>Returns one case of each generator. It omits very long jobs, which only add idle time.</summary>
    public static IEnumerable<WaitingCase> CasesOf(ulong seed) =>
        new[] { Cases, UnevenCases }.Select(cases =>
            cases.Generator.Where(each => each.MaxJobMs <= 10_000).Sample(1, new Rnd(seed), 1)[0]
        );

    /// <summary>
    /// Checks the case that FsCheck generates from a replay number. Returns null, or a report of the shrunk failure.
    /// </summary>
    public static string? FindFailure(ulong replay) => FindFailure(Cases, replay);

    /// <summary>Checks a case with late arrivals, pattern limits and very unequal durations.</summary>
    public static string? FindUnevenFailure(ulong replay) => FindFailure(UnevenCases, replay);

    private static string? FindFailure(Arbitrary<WaitingCase> cases, ulong replay)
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

        Prop.ForAll(cases, Holds).Check(RunProperty.ConfigOf(replay));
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

    private static Gen<WaitingCase.JobKind> Arrival(int queues, int[][] limits, int[] priorities, int[] timesMs, int? count) =>
        from queue in Gen.Choose(0, queues - 1)
        from needed in Gen.Elements(limits)
        from priority in Gen.Elements(priorities)
        from atMs in Gen.Elements(timesMs)
        select new WaitingCase.JobKind(queue, priority, needed, atMs, count);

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
