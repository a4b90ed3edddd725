using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>
/// Clients do a bit of everything while nodes are killed and paused, or have no room for new work; then the simulator's judges look at it.
/// </summary>
internal sealed class JudgedRun(Cluster cluster, Verdict verdict, string directory, int seed)
{
    /// <summary>
    /// Requests of new work that a node may have under way: more than clients leave behind that give up, so that only a crowd takes all.
    /// </summary>
    public const int Room = 64;

    private const int Clients = 6;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Calm = TimeSpan.FromMilliseconds(400);

    private readonly Random _random = new(seed);

    /// <param name="faults">How many, one after the other.</param>
    public void Run(int faults)
    {
        cluster.WaitUntilEven();
        using var run = new HistoryRun(cluster, verdict, directory, "judged run", seed, Enumerable.Repeat(cluster.All, Clients));
        for (int fault = 0; fault < faults; fault++)
        {
            using (new Crowd(cluster.All[_random.Next(cluster.All.Count)], Room)) Thread.Sleep(Calm);
            Make(fault);
        }

        (History history, IReadOnlyList<(string Property, string? Finding)> findings) = run.End();
        foreach ((string property, string? finding) in findings) verdict.Check($"judged run, seed {seed}: {finding ?? property}", finding is null);

        // What it was not given a checker cannot have found wrong.
        IReadOnlyList<(string What, int Count)> evidence = Evidence.Of(history);
        foreach ((string what, int count) in evidence) verdict.Check($"judged run, seed {seed}: there are no {what}", count > 0);
        Console.WriteLine($"judged run: {string.Join(", ", evidence.Select(one => $"{one.What} {one.Count:N0}"))}");
    }

    private void Make(int fault)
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
        foreach (ClusterNode node in nodes) node.Send(Signals.Kill);
        foreach (ClusterNode node in nodes) node.WaitForEnd();
        Thread.Sleep(_random.Next(700));
        foreach (ClusterNode node in nodes) node.Start();
        foreach (ClusterNode node in nodes) verdict.Check($"judged run: node {node.Id} is ready after it was killed", node.WaitUntilReady(Patience));
    }
}
