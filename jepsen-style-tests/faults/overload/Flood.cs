using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>Offers multiples of the capacity, and then a low load. Goodput is what is confirmed within a second.</summary>
internal static class Flood
{
    private const int SettlingSeconds = 8;
    private const int MeasuredSeconds = 8;
    private const int ProbesPerSecond = 5;

    public static void Run(Trial trial, (double Load, int? MinPercent)[] phases, double steadyLoad = 0.3)
    {
        using var callers = new RawCallers(trial, trial.Row.Workload, trial.CreateToken("noisy"));
        using var liveness = new RawCallers(trial, Workload.Reads("/healthz/live")) { IsProbe = true };
        using var quiet = new RawCallers(trial, Workload.Jobs(1, "quiet"), trial.CreateToken("quiet")) { IsProbe = true };
        using var workers = new Workers(trial);
        double capacity = trial.MeasureCapacity(callers);
        Clock.Sleep(3);
        double calmRate = workers.JobsPerSecond(Clock.Now - 2, Clock.Now);
        Report report = trial.Report;
        report.Measure("workers' calm rate in jobs/s", calmRate, min: 5);
        if (phases.Length == 0)
            return;
        long term = (long)trial.Shard["term"]!;
        ThrottledNode leader = trial.Nodes[(int)trial.Shard["leader"]! - 1];

        // Without tokens, a node cannot distinguish quiet enqueues from a flood of enqueues.
        bool hasQuiet = trial.Row.UsesTokens || trial.Row.Workload.JobsPerRequest == 0;
        using OpenLoop probing = liveness.Offer(ProbesPerSecond, maxTries: 1);
        using OpenLoop? producing = hasQuiet ? quiet.Offer(ProbesPerSecond, maxTries: 1) : null;
        using OpenLoop steady = callers.Offer(steadyLoad * capacity);
        foreach ((double load, int? minPercent) in phases)
        {
            double start = Clock.Now + SettlingSeconds;
            double end = start + MeasuredSeconds;
            using (callers.Offer((load - steadyLoad) * capacity))
            {
                if (trial.Row.PausesLeader)
                    Pause(leader, afterSeconds: 3, seconds: 2);
                Clock.Sleep(end + RawCallers.PatienceSeconds - Clock.Now);
            }

            double possible = capacity * MeasuredSeconds;
            int started = Started(callers).Count(each => each is { IsRetry: false, IsSent: true });
            Percent("calls started", started / (load * possible), min: 90);
            Percent("goodput", Started(callers).Count(each => each.IsConfirmedInTime) / possible, minPercent);
            Percent("workers' rate", workers.JobsPerSecond(start, end) / calmRate, min: 15);
            Percent("liveness checks within 1 s", SuccessRate(liveness), min: 90);
            if (hasQuiet)
                Percent("quiet enqueues within 1 s", SuccessRate(quiet), min: 90);

            IEnumerable<Attempt> Started(RawCallers by) =>
                by.Attempts.Where(each => each.StartedAt >= start && each.StartedAt < end);

            double SuccessRate(RawCallers of) =>
                Started(of).Select(each => each.IsConfirmedInTime ? 1 : 0).DefaultIfEmpty().Average();

            void Percent(string name, double share, int? min) =>
                report.Measure($"at {load} times, {name} in %", 100 * share, minPercent is null ? null : min);
        }

        report.Require("seconds to recover afterwards", Stall.AwaitRecovery(callers.Attempts), max: Stall.MaxRecoverySeconds);
        trial.Settle();
        report.Measure("elections", (long)trial.Shard["term"]! - term, max: trial.Row.PausesLeader ? 3 : 2);
        report.Check("the log names the overload", trial.HasLoggedOverload);
    }

    private static void Pause(ThrottledNode node, int afterSeconds, int seconds)
    {
        Clock.Sleep(afterSeconds);
        node.Send(Signals.Stop);
        Clock.Sleep(seconds);
        node.Send(Signals.Continue);
    }
}
