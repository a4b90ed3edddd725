namespace RaftQueue.Simulation;

/// <summary>
/// Shrinks a failing run while it still violates the same property, by reducing faults, nodes, shards, clients, queues and time.
/// Used by FsCheck (<see cref="Smaller"/>) and by <c>--shrink</c> (<see cref="Reduce"/>).
/// </summary>
internal static class Shrinker
{
    /// <summary>
    /// Returns simpler variants of a failing run, most promising first. It removes halves, quarters and so on of the fault events
    /// (delta debugging, Zeller and Hildebrandt 2002), then shrinks the cluster, the load and the individual events.
    /// </summary>
    public static IEnumerable<RunCase> Smaller(RunCase run) =>
        FewerEvents(run).Concat(SmallerShape(run)).Concat(LessLoad(run)).Concat(ShorterEvents(run));

    /// <summary>
    /// Returns the smallest failing run found within <paramref name="maxRuns"/> attempts. <paramref name="failsTheSameWay"/>
    /// returns whether a run violates the same property.
    /// </summary>
    public static (RunCase Smallest, int Runs) Reduce(RunCase failing, Func<RunCase, bool> failsTheSameWay, int maxRuns)
    {
        int runs = 0;
        RunCase smallest = failing;
        while (runs < maxRuns)
        {
            RunCase? next = null;
            foreach (RunCase candidate in Smaller(smallest))
            {
                if (runs == maxRuns)
                    break;
                runs++;
                if (!failsTheSameWay(candidate))
                    continue;
                next = candidate;
                break;
            }

            if (next is null)
                break;
            smallest = next;
        }

        return (smallest, runs);
    }

    private static IEnumerable<RunCase> FewerEvents(RunCase run)
    {
        int count = run.Schedule.Events.Count;
        for (int size = (count + 1) / 2; size >= 1; size /= 2)
        {
            // Start from the end, because events after the failure have no effect.
            for (int end = count; end > 0; end -= size)
            {
                HashSet<int> indexes = [.. Enumerable.Range(Math.Max(0, end - size), Math.Min(size, end))];
                yield return run with
                {
                    Schedule = run.Schedule.Without(indexes),
                };
            }
        }
    }

    private static IEnumerable<RunCase> SmallerShape(RunCase run)
    {
        SeedPlan plan = run.Plan;
        long lastMs = run.Schedule.Events.Count == 0 ? 0 : run.Schedule.Events.Max(fault => fault.AtMs + fault.DurationMs);
        foreach (long durationMs in (long[])[plan.DurationMs / 2, lastMs + 1_000, plan.DurationMs * 9 / 10])
        {
            if (durationMs < plan.DurationMs && durationMs >= 500)
                yield return run with
                {
                    Plan = plan with { DurationMs = durationMs },
                };
        }

        if (plan.Shards > 1)
            yield return WithOneShard(run);
        if (plan.Nodes > 3)
        {
            yield return WithThreeNodes(run);
            yield return WithThreeNodes(run with { Schedule = new FaultSchedule([.. run.Schedule.Events.Select(ToFirstThree)]) });
        }

        if (plan.HealsMajorityFirst)
            yield return run with
            {
                Plan = plan with { HealsMajorityFirst = false },
            };
        if (plan.MixesReleases && !run.Schedule.Events.Any(fault => Releases.FaultKinds.Contains(fault.Kind)))
            yield return run with
            {
                Plan = plan with { MixesReleases = false },
            };
        foreach (NetworkConditions network in Calmer(plan.NetworkConditions))
            yield return run with
            {
                Plan = plan with { NetworkConditions = network },
            };
    }

    private static IEnumerable<NetworkConditions> Calmer(NetworkConditions network)
    {
        var calm = new NetworkConditions();
        if (network == calm)
            yield break;
        yield return calm;
        if (network.LossPercent > 0)
            yield return network with
            {
                LossPercent = 0,
            };
        if (network.ReplayPercent > 0)
            yield return network with
            {
                ReplayPercent = 0,
            };
        if (network.OvertakenPercent > 0)
            yield return network with
            {
                OvertakenPercent = 0,
            };
        if (network.LatePerMille > 0)
            yield return network with
            {
                LatePerMille = 0,
            };
        if (network.SplitPercent > 0)
            yield return network with
            {
                SplitPercent = 0,
            };
        if (network.BytesPerMs > 0)
            yield return network with
            {
                BytesPerMs = 0,
            };
    }

    private static IEnumerable<RunCase> LessLoad(RunCase run)
    {
        Workload load = run.Workload;
        if (load.Clients > 1)
        {
            yield return run with
            {
                Workload = load with { Clients = 1 },
            };
            yield return run with
            {
                Workload = load with { Clients = load.Clients / 2 },
            };
            yield return run with
            {
                Workload = load with { Clients = load.Clients - 1 },
            };
        }

        if (load.Burst is not null)
            yield return run with
            {
                Workload = load with { Burst = null },
            };
        if (load.Queues > 1)
            yield return run with
            {
                Workload = load with { Queues = 1 },
            };
        if (load.BigPercent > 0)
            yield return run with
            {
                Workload = load with { BigPercent = 0 },
            };
        foreach (RunCase fewer in FewerSteps(run))
            yield return fewer;
        if (load.ThinkMs < 1_000)
            yield return run with
            {
                Workload = load with { ThinkMs = load.ThinkMs * 2 },
            };
    }

    private static IEnumerable<RunCase> FewerSteps(RunCase run)
    {
        Workload load = run.Workload;
        List<int> numbers = [.. load.Steps(run.Plan.DurationMs, new RandomStreams(run.Seed)).Select(step => step.Number).Order()];
        for (int size = numbers.Count / 2; size >= Math.Max(1, numbers.Count / 16); size /= 2)
        {
            for (int end = numbers.Count; end > 0; end -= size)
            {
                IEnumerable<int> some = numbers.Skip(Math.Max(0, end - size)).Take(Math.Min(size, end));
                yield return run with
                {
                    Workload = load with { LeftOut = [.. load.LeftOut, .. some] },
                };
            }
        }
    }

    private static IEnumerable<RunCase> ShorterEvents(RunCase run)
    {
        for (int i = 0; i < run.Schedule.Events.Count; i++)
        {
            FaultEvent fault = run.Schedule.Events[i];
            if (fault.DurationMs >= 100)
                yield return Replaced(run, i, fault with { DurationMs = fault.DurationMs / 2 });
        }
    }

    private static RunCase WithOneShard(RunCase run) =>
        run with
        {
            Plan = run.Plan with { Shards = 1 },
            Workload = run.Workload with { Shards = 1 },
            Schedule = new FaultSchedule([
                .. run.Schedule.Events.Select(fault => fault with { Node = First(fault.Node), Other = First(fault.Other) }),
            ]),
        };

    private static FaultTarget First(FaultTarget target) => target.IsLeader ? FaultTarget.LeaderOf(0) : target;

    /// <summary>
    /// Reduces the run to three nodes, and drops the faults that target other nodes or that three nodes cannot tolerate.
    /// </summary>
    private static RunCase WithThreeNodes(RunCase run) =>
        run with
        {
            Plan = run.Plan with { Nodes = 3, SkewedClocks = [.. run.Plan.SkewedClocks.Where(number => number <= 3).Take(1)] },
            Schedule = new FaultSchedule([
                .. run.Schedule.Events.Where(fault => Exists(fault.Node) && Exists(fault.Other) && IsAllowed(run, fault)),
            ]),
        };

    /// <summary>Redirects a fault on a removed node to one of the first three nodes.</summary>
    private static FaultEvent ToFirstThree(FaultEvent fault) =>
        fault with
        {
            Node = OfFirstThree(fault.Node),
            Other = OfFirstThree(fault.Other),
        };

    private static FaultTarget OfFirstThree(FaultTarget target) => Exists(target) ? target : FaultTarget.Node(target.Number - 3);

    private static bool Exists(FaultTarget target) => target.IsLeader || target.Number <= 3;

    /// <summary>
    /// Returns whether a fault may still be injected after the run is reduced to three nodes. In such a run, only one node's wall
    /// clock may jump ahead.
    /// </summary>
    private static bool IsAllowed(RunCase run, FaultEvent fault) =>
        fault.Kind != FaultKind.JumpWall
        || fault.Amount <= 0
        || fault.Node.Number == run.Plan.SkewedClocks.FirstOrDefault(number => number <= 3);

    private static RunCase Replaced(RunCase run, int index, FaultEvent fault)
    {
        FaultEvent[] events = [.. run.Schedule.Events];
        events[index] = fault;
        return run with { Schedule = new FaultSchedule(events) };
    }
}
