using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>The batches of an outbox relay that often fails to delete its rows, and sends them again with later ones.</summary>
internal sealed class RelayedRows
{
    private List<PlainJob> _rows = [];

    /// <summary>The queue of the last batch.</summary>
    public string Queue { get; private set; } = "";

    /// <param name="queue">The queue for the batch, unless it repeats rows.</param>
    /// <param name="step">A number that no other batch has.</param>
    public List<PlainJob> Next(string queue, long step, Func<int, PlainJob> newJob, SplitMix64 random)
    {
        _rows = _rows[(int)random.NextBelow(_rows.Count + 1)..];
        if (_rows.Count == 0)
            Queue = queue;
        for (int i = (int)random.NextBelow(3) + (_rows.Count == 0 ? 1 : 0); i > 0; i--)
            _rows.Add(newJob(i) with { DeduplicationKey = $"row {step}.{i}" });
        return [.. _rows];
    }
}
