using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>Loads that are not an overload, so that every enqueue must succeed.</summary>
internal static class HealthyCluster
{
    private const int Callers = 1000;
    private const int IdleWorkers = 7000;

    public static void RunBursts(Trial trial)
    {
        foreach (double cores in (double[])[Trial.SmallQuotaCores, Trial.LargeQuotaCores])
        {
            trial.SetCores(cores);
            using var burst = new RawCallers(trial, trial.Row.Workload);
            Task.WaitAll(Enumerable.Range(0, Callers).Select(number => burst.TrySendAsync(number, timeoutSeconds: 30)));
            CheckAllConfirmed(trial, $"{Callers} callers connect at once to nodes with {cores} cores", burst.Attempts);
        }

        foreach (string language in Producer.Languages)
        {
            const int Rounds = 5;
            using var producer = new Producer(trial, language);
            producer.Enqueue(Callers);
            double start = Clock.Now;
            for (int round = 0; round < Rounds; round++)
                producer.Enqueue(Callers);
            trial.Report.Measure($"keyed calls/s, {Callers} at once, {language}", Rounds * Callers / (Clock.Now - start));
            CheckAllConfirmed(trial, $"{language} makes {Callers} concurrent keyed calls", producer.Attempts);
        }

        using var callers = new RawCallers(trial, trial.Row.Workload);
        trial.Report.Measure($"requests/s of {Callers} raw callers", callers.Saturate(Callers, seconds: 6));
        CheckAllConfirmed(trial, $"{Callers} callers saturate the nodes", callers.Attempts);
        ChangeLeader(trial);
        trial.Report.Check("no node logs an overload", !trial.HasLoggedOverload);
    }

    public static void RunIdleWorkers(Trial trial)
    {
        var poll = new Workload("POST /v1/leases", _ => """{"queues":["idle"],"waitMs":10000}""", JobsPerRequest: 0, IdleWorkers);
        using var workers = new RawCallers(trial, poll);
        using var stopping = new CancellationTokenSource();
        List<Task> loops = [.. Enumerable.Range(0, IdleWorkers).Select(PollAsync)];
        Clock.Sleep(5);
        trial.Nodes[2].Send(Signals.Kill);
        Produce($"{IdleWorkers} workers wait on two nodes");
        loops.AddRange(Enumerable.Range(0, IdleWorkers / 2).Select(PollAsync));
        Produce($"{loops.Count} workers try to wait on two nodes");
        stopping.Cancel();
        Task.WaitAll(loops);

        void Produce(string situation)
        {
            Clock.Sleep(8);
            using var producers = new RawCallers(trial, trial.Row.Workload) { IsProbe = true };
            using (new OpenLoop(perSecond: 50, number => producers.TrySendAsync(number % 2, timeoutSeconds: 5)))
                Clock.Sleep(5);
            CheckAllConfirmed(trial, situation, producers.Attempts);
        }

        async Task PollAsync(int number)
        {
            await Task.Delay(number / 2);
            while (!stopping.IsCancellationRequested)
            {
                if (!await workers.TrySendAsync(number, timeoutSeconds: 15))
                    await Task.Delay(1000 + (number++ % 1000));
            }
        }
    }

    /// <summary>A suspended leader closes no connection, so its followers' requests pile up until an election timeout.</summary>
    private static void ChangeLeader(Trial trial)
    {
        int leader = (int)trial.Shard["leader"]! - 1;
        using var callers = new RawCallers(trial, trial.Row.Workload);
        using (new OpenLoop(Callers, number => callers.TrySendAsync(leader + 1 + (number % 2), timeoutSeconds: 30)))
        {
            Clock.Sleep(1);
            trial.Nodes[leader].Send(Signals.Stop);
            Clock.Sleep(5);
        }

        trial.Nodes[leader].Send(Signals.Continue);
        CheckAllConfirmed(trial, "the leader changes", callers.Attempts);
    }

    public static void CheckAllConfirmed(Trial trial, string situation, IReadOnlyCollection<Attempt> attempts)
    {
        int failed = attempts.Count(each => each.Outcome != Outcome.Confirmed);
        trial.Report.Check($"{situation}: {failed} of {attempts.Count} enqueues fail", failed == 0 && attempts.Count > 0);
    }
}
