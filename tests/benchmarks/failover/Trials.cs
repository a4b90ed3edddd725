using RaftQueue.Harness;
using static System.Diagnostics.Stopwatch;

namespace RaftQueue.FailoverTimes;

/// <summary>Kills, stops or freezes the leader while enqueues are sent to the other two nodes, then brings it back.</summary>
internal sealed class Trials(Cluster cluster, Verdict verdict, string queue)
{
    private static readonly TimeSpan LeadIn = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LeadOut = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Every job whose enqueue was confirmed.</summary>
    public HashSet<string> Confirmed { get; } = new(StringComparer.Ordinal);

    public void Run(string name, int signal, int trials)
    {
        var next = new List<double>();
        var both = new List<double>();
        var gap = new List<double>();
        var end = new List<double>();
        var ready = new List<double>();
        int rejected = 0;
        int unknown = 0;
        for (int trial = 1; trial <= trials; trial++)
        {
            ClusterNode leader = cluster.WaitUntilCaughtUp();
            ClusterNode[] survivors = [.. cluster.All.Where(node => node != leader)];
            long? term = Term(survivors);
            Writer[] writers = [.. survivors.Select(node => new Writer(node, queue))];
            Thread.Sleep(LeadIn);
            long gone = GetTimestamp();
            leader.Send(signal);
            int code = signal == Signals.Stop ? 0 : leader.WaitForExit();
            end.Add(GetElapsedTime(gone).TotalMilliseconds);
            if (signal == Signals.Terminate)
                verdict.Check($"{name} {trial}: the node exits with 0 (got {code})", code == 0);
            // The old leader may still have confirmed the first enqueues, so one round would not prove a failover.
            bool confirmed = Enumerable.Range(0, 10).All(_ => WaitForBoth(writers, GetTimestamp()));
            verdict.Check(
                $"{name} {trial}: both survivors confirm ten enqueues, each within {RecoveryTimeout.TotalSeconds} s",
                confirmed
            );
            Thread.Sleep(LeadOut);
            verdict.Check($"{name} {trial}: the survivors elect a new leader", Term(survivors) > term);
            Confirmation[] all = [.. writers.SelectMany(writer => writer.Stop()).OrderBy(confirmation => confirmation.Received)];
            foreach (Confirmation confirmation in all)
                Confirmed.Add(confirmation.Job);
            if (confirmed)
            {
                long[] firsts = [.. writers.Select(writer => writer.FirstSentAfter(gone)!.Value.Received)];
                next.Add(GetElapsedTime(gone, firsts.Min()).TotalMilliseconds);
                both.Add(GetElapsedTime(gone, firsts.Max()).TotalMilliseconds);
                gap.Add(LongestGap(all, gone));
            }

            rejected += writers.Sum(writer => writer.Rejected);
            unknown += writers.Sum(writer => writer.Unknown);
            foreach (Writer writer in writers)
                writer.Dispose();
            if (signal == Signals.Stop)
                leader.Send(Signals.Continue);
            else
                ready.Add(Cluster.Start(leader).TotalMilliseconds);
            Console.Error.WriteLine(
                $"{name} {trial}: next confirmed after {next.LastOrDefault():0} ms, "
                    + $"longest gap {gap.LastOrDefault():0} ms, back after {ready.LastOrDefault():0} ms"
            );
        }

        Console.WriteLine($"{name}, {trials} trials");
        PrintStatistics("  until the next confirmed enqueue", next);
        PrintStatistics("  until both survivors confirmed one", both);
        PrintStatistics("  longest time without a confirmation", gap);
        if (signal == Signals.Terminate)
            PrintStatistics("  until the process exited", end);
        PrintStatistics("  restarted, start to ready", ready);
        Console.WriteLine(
            $"  enqueues rejected {rejected:N0}, outcome unknown {unknown:N0}, confirmed so far {Confirmed.Count:N0}"
        );
    }

    private static long? Term(ClusterNode[] nodes) => nodes.Max(node => node.Cluster()?.Term);

    private static bool WaitForBoth(Writer[] writers, long timestamp)
    {
        while (GetElapsedTime(timestamp) < RecoveryTimeout)
        {
            if (Array.TrueForAll(writers, writer => writer.FirstSentAfter(timestamp) is not null))
                return true;
            Thread.Sleep(1);
        }

        return false;
    }

    /// <summary>
    /// Returns the longest time, in milliseconds, for which neither of the other two nodes confirmed an enqueue after the leader
    /// was killed, stopped or frozen.
    /// </summary>
    private static double LongestGap(Confirmation[] ordered, long signalled)
    {
        double longest = 0;
        for (int i = 1; i < ordered.Length; i++)
        {
            if (ordered[i].Received < signalled)
                continue;
            longest = Math.Max(
                longest,
                GetElapsedTime(Math.Max(ordered[i - 1].Received, signalled), ordered[i].Received).TotalMilliseconds
            );
        }

        return longest;
    }

    private static void PrintStatistics(string name, List<double> milliseconds)
    {
        if (milliseconds.Count == 0)
            return;
        milliseconds.Sort();
        Console.WriteLine(
            $"{name, -38} p50 {milliseconds[(milliseconds.Count - 1) / 2], 7:0.0} ms   max {milliseconds[^1], 7:0.0} ms"
        );
    }
}
