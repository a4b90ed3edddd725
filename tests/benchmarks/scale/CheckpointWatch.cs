using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Polls the nodes on a background thread for the checkpoints that they write, and prints the cost of those checkpoints when it
/// is disposed.
/// </summary>
internal sealed class CheckpointWatch : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly ClusterNode[] _nodes;
    private readonly Dictionary<(int Node, long Index), ShardNumbers> _seen = [];
    private readonly HashSet<(int Node, long Index)> _before = [];
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    public CheckpointWatch(Cluster cluster)
    {
        _nodes = [.. cluster.Running];
        foreach (ClusterNode node in _nodes)
            _before.Add((node.Id, ShardNumbers.Of(node)?.CheckpointIndex ?? 0));
        _thread = new Thread(Run);
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
        foreach (ClusterNode node in _nodes)
            Report(node);
    }

    private void Run()
    {
        while (!_stop.Wait(PollInterval))
        {
            foreach (ClusterNode node in _nodes)
            {
                if (
                    ShardNumbers.Of(node) is { CheckpointIndex: > 0 } numbers
                    && !_before.Contains((node.Id, numbers.CheckpointIndex))
                )
                    _seen[(node.Id, numbers.CheckpointIndex)] = numbers;
            }
        }
    }

    private void Report(ClusterNode node)
    {
        List<ShardNumbers> written = [.. _seen.Where(pair => pair.Key.Node == node.Id).Select(pair => pair.Value)];
        string checkpoints =
            written.Count == 0
                ? "no checkpoint"
                : $"{written.Count} checkpoints of {written.Average(each => each.CheckpointMs) / 1000:0.0} s (at most "
                    + $"{written.Max(each => each.CheckpointMs) / 1000.0:0.0}) "
                    + $"and {written.Average(each => each.CheckpointBytes) / 1048576:0} MiB (at most "
                    + $"{written.Max(each => each.CheckpointBytes) / 1048576.0:0})";
        ShardNumbers? now = ShardNumbers.Of(node);
        Console.WriteLine(
            $"  meanwhile node {node.Id}: {checkpoints}; longest apply pause since startup: "
                + $"{now?.LongestPauseUs / 1000.0:0.0} ms for a checkpoint, "
                + $"{now?.LongestEvictionUs / 1000.0:0.0} ms for an eviction; {now?.EvictionWaits} eviction waits"
        );
    }
}
