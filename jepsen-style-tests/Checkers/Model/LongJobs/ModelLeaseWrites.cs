using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Orders what one lease writes. Every lease of a job has its own instance.</summary>
public sealed class ModelLeaseWrites
{
    private long _progressSequence;

    /// <summary>The lease's latest resume state that was stored while the cluster had patches.</summary>
    public ModelResume? Latest { get; set; }

    /// <summary>Returns the whole write that an extend's patch amounts to, or null if the patch does not apply.</summary>
    public ModelResume? Resolve(ModelPatch? patch, string? state, ModelCoverage coverage)
    {
        if (patch is null)
            return null;
        bool hasBase = Latest is not null && Latest.Sequence == patch.BaseSequence && Latest.State == state;
        string? patched = hasBase ? patch.ApplyTo(state!) : null;
        coverage.Add(
            $"resume patches {(patched is not null ? "that applied" : hasBase ? "without a target" : "of another base")}"
        );
        return patched is null ? null : new ModelResume(patched, patch.Sequence, patch.Progressed);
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
