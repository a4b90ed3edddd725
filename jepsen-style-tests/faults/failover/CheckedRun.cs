using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>
/// Runs a mixed workload while nodes are killed, paused or overloaded, then checks the history with the simulator's checkers.
/// </summary>
internal sealed class CheckedRun(Cluster cluster, Verdict verdict, string directory, int seed)
{
    /// <summary>
    /// The limit on each node's in-flight requests for new work, such as enqueues. It is high enough that requests abandoned by
    /// normal clients cannot reach it; only deliberate overload by a <see cref="CapacityHog"/> does.
    /// </summary>
    public const int Capacity = 64;

    private const int Clients = 6;
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan OverloadDuration = TimeSpan.FromMilliseconds(400);

    private readonly Random _random = new(seed);

    /// <summary>
    /// Runs the workload, injects the given number of faults one after the other, and checks the resulting history.
    /// </summary>
    public void Run(int faults)
    {
        cluster.WaitUntilCaughtUp();
        using var run = new HistoryRun(cluster, verdict, directory, "checked run", seed, Enumerable.Repeat(cluster.All, Clients));
        for (int fault = 0; fault < faults; fault++)
        {
            using (new CapacityHog(cluster.All[_random.Next(cluster.All.Count)], Capacity))
                Thread.Sleep(OverloadDuration);
            Inject(fault);
        }

        (History history, IReadOnlyList<(string Property, string? Finding)> findings) = run.End();
        foreach ((string property, string? finding) in findings)
            verdict.Check($"checked run, seed {seed}: {finding ?? property}", finding is null);

        // A checker passes trivially if the history contains nothing for it to check.
        IReadOnlyList<(string What, int Count)> evidence = Evidence.Of(history);
        foreach ((string what, int count) in evidence)
            verdict.Check($"checked run, seed {seed}: there are no {what}", count > 0);
        Console.WriteLine($"checked run: {string.Join(", ", evidence.Select(one => $"{one.What} {one.Count:N0}"))}");
    }

    private void Inject(int fault)
    {
        ClusterNode leader = cluster.Leader() ?? cluster.All[_random.Next(cluster.All.Count)];
        List<ClusterNode> others = [.. cluster.All.Where(node => node != leader)];
        switch (fault % 5)
        {
            case 0:
                Kill(leader);
                break;
            case 1:
                leader.Send(Signals.Stop);
                Thread.Sleep(800 + _random.Next(1_200));
                leader.Send(Signals.Continue);
                break;
            case 2:
                Kill([.. cluster.All]);
                break;
            case 3:
                Kill(leader, others[_random.Next(others.Count)]);
                break;
            default:
                Kill(others[_random.Next(others.Count)]);
                break;
        }
    }

    private void Kill(params ClusterNode[] nodes)
    {
        foreach (ClusterNode node in nodes)
            node.Send(Signals.Kill);
        foreach (ClusterNode node in nodes)
            node.WaitForExit();
        Thread.Sleep(_random.Next(700));
        foreach (ClusterNode node in nodes)
            node.Start();
        foreach (ClusterNode node in nodes)
            verdict.Check($"checked run: node {node.Id} is ready after it was killed", node.WaitUntilReady(ReadyTimeout));
    }
}
