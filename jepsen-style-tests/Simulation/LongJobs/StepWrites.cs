using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Generates the writes of handlers that send only what has changed. Several clients share a lease, so faults also lose and
/// reorder its writes.
/// </summary>
internal sealed class StepWrites
{
    private const int WritesInARow = 4;

    private readonly Dictionary<LeaseToken, long> _lastSteps = [];
    private Stack<Grant> _running = [];

    /// <summary>Returns the lease that has most recently begun to write, a few times, so that it gets to send patches.</summary>
    public Grant? TakeRunning() => _running.TryPop(out Grant? grant) ? grant : null;

    /// <summary>Replaces an extend's resume state with the next write of its handler.</summary>
    public ModelItem Next(Grant grant, ModelItem extend, SplitMix64 random)
    {
        (ulong fence, long last) = (extend.Token.Fence, _lastSteps.GetValueOrDefault(extend.Token));
        long step = random.NextBelow(10) switch
        {
            0 or 1 when last > 0 => 1 + random.NextBelow(last), // repeated or overtaken
            2 => last + 2, // after a lost write
            _ => last + 1,
        };
        _lastSteps[extend.Token] = Math.Max(last, step);
        if (last == 0)
            _running = new(Enumerable.Repeat(grant, WritesInARow));
        bool progressed = extend.Resume!.Progressed;
        if (last > 0 && step > 1 && random.NextBelow(6) > 0)
            return extend with { Resume = null, Patch = StepStates.PatchOf(fence, step, progressed) };
        return extend with { Resume = new(StepStates.After(fence, step), random.NextBelow(8) == 0 ? null : step, progressed) };
    }
}
