using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Orders what one lease writes. Every lease of a job has its own instance.</summary>
/// <param name="leased">The resume state that the lease received, if a patch can extend it.</param>
public sealed class ModelLeaseWrites(string? leased = null)
{
    private long _progressSequence;

    /// <summary>The lease's latest resume state that was stored while the cluster had patches.</summary>
    public ModelResume? Latest { get; set; }

    /// <summary>Returns the whole write that a patch amounts to, or null if the patch does not apply.</summary>
    public ModelResume? Resolve(ModelPatch? patch, string? state, ModelCoverage coverage)
    {
        if (patch is null)
            return null;
        bool hasBase = patch.BaseSequence is null
            ? Latest is null && leased is not null && leased == state
            : Latest?.Sequence == patch.BaseSequence && Latest.State == state;
        string? patched = hasBase ? patch.ApplyTo(state!) : null;
        string result =
            patched is not null ? "that applied"
            : hasBase ? "without a target"
            : "of another base";
        coverage.Add($"{(patch.BaseSequence is null ? "first" : "resume")} patches {result}");
        return patched is null ? null : new ModelResume(patched, patch.Sequence, patch.Progressed);
    }

    /// <summary>Replaces the patch of a nack or release with its whole write. A patch that does not apply remains.</summary>
    public ModelItem Resolve(ModelItem outcome, string verb, string? state, ModelCoverage coverage)
    {
        if (Resolve(outcome.Patch, state, coverage) is not { } write)
            return outcome;
        coverage.Add($"patches of a {verb}");
        return outcome with { Patch = null, Resume = write };
    }

    /// <summary>Returns the progress that an extend stores, or null if it leaves the progress as it is.</summary>
    public string? ProgressOf(ModelItem extend, VersionGates gates, ModelCoverage coverage)
    {
        if (extend.Text is null || extend.ProgressSequence is not { } sequence || !gates.OrdersProgress)
            return extend.Text;
        if (sequence < _progressSequence)
        {
            coverage.Add("progress reports that a later one had overtaken");
            return null;
        }

        _progressSequence = sequence;
        return extend.Text;
    }
}
