using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>Suspends all nodes under a steady load that is well below their capacity, and that continues afterwards.</summary>
internal static class Stall
{
    public const int MaxRecoverySeconds = 10;

    private const int StallSeconds = 3;
    private const int StableSeconds = 4;
    private const int ObservedSeconds = 30;
    private const double ClientLoad = 0.15;

    public static void Run(Trial trial, double rawLoad)
    {
        double capacity;
        using (var callers = new RawCallers(trial, trial.Row.Workload))
        {
            capacity = trial.MeasureCapacity(callers);
            using (callers.Offer(rawLoad * capacity))
                Measure(trial, "raw callers", callers.Attempts);
        }

        foreach (string language in Producer.Languages)
        {
            trial.Settle();
            using var producer = new Producer(trial, language);
            producer.Enqueue(count: 20);
            trial.SetCores(trial.Row.Cores);
            using (new OpenLoop(ClientLoad * capacity, number => Task.FromResult(producer.EnqueueAsync())))
                Measure(trial, language, producer.Attempts);
        }
    }

    /// <summary>
    /// Returns the seconds from now until a stable period begins, or infinity. In each second of that period, 95% of the new
    /// calls are confirmed within a second and without a raw caller's retry.
    /// </summary>
    public static double AwaitRecovery(IEnumerable<Attempt> attempts)
    {
        double start = Clock.Now;
        for (int second = 0, stable = 0; second < ObservedSeconds; second++)
        {
            Clock.Sleep(start + second + 1 + RawCallers.PatienceSeconds - Clock.Now);
            Attempt[] calls = [.. attempts.Where(each => !each.IsRetry && (int)Math.Floor(each.StartedAt - start) == second)];
            stable = calls.Count(each => each.IsConfirmedInTime) > 0.95 * calls.Length ? stable + 1 : 0;
            if (stable == StableSeconds)
                return second + 1 - StableSeconds;
        }

        return double.PositiveInfinity;
    }

    private static void Measure(Trial trial, string callers, IEnumerable<Attempt> attempts)
    {
        Clock.Sleep(2);
        Array.ForEach(trial.Nodes, node => node.Send(Signals.Stop));
        Clock.Sleep(StallSeconds);
        Array.ForEach(trial.Nodes, node => node.Send(Signals.Continue));
        trial.Report.Require($"seconds to recover, {callers}", AwaitRecovery(attempts), max: MaxRecoverySeconds);
    }
}
