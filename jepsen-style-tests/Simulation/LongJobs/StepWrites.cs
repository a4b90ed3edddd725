using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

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

    /// <summary>Like an endpoint, a client sends a patch only once the shard has its version.</summary>
    public static bool MayPatch(OperationKind kind, Grant grant, Node node)
    {
        var gates = new VersionGates(node.ClusterVersionOf(grant.Job.Shard));
        return grant.Job.Sequence % 3 > 0 && (kind == OperationKind.Extend ? gates.HasResumePatches : gates.PatchesAcrossLeases);
    }

    /// <summary>Replaces the resume state of an extend, nack or release with the next write of its handler.</summary>
    /// <param name="oldest">The gates with which the run began, because a grant does not show which ones applied to it.</param>
    public ModelItem Next(Grant grant, ModelItem item, SplitMix64 random, VersionGates oldest)
    {
        (ulong fence, long last) = (item.Token.Fence, _lastSteps.GetValueOrDefault(item.Token));
        long step = random.NextBelow(10) switch
        {
            0 or 1 when last > 0 => 1 + random.NextBelow(last), // repeated or overtaken
            2 => last + 2, // after a lost write
            _ => last + 1,
        };
        _lastSteps[item.Token] = Math.Max(last, step);
        if (last == 0)
            _running = new(Enumerable.Repeat(grant, WritesInARow));
        bool progressed = item.Resume!.Progressed;
        if (oldest.PatchesAcrossLeases && StepStates.IsOfStep(grant.ResumeState) && (last == 0 || random.NextBelow(6) == 0))
            return item with { Resume = null, Patch = StepStates.FirstPatchOf(fence, step, progressed) };
        if (last > 0 && step > 1 && random.NextBelow(6) > 0)
            return item with { Resume = null, Patch = StepStates.PatchOf(fence, step, progressed) };
        return item with { Resume = new(StepStates.After(fence, step), random.NextBelow(8) == 0 ? null : step, progressed) };
    }
}
