using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Orders what one lease writes. Every lease of a job has its own instance.</summary>
public sealed class ModelLeaseWrites
{
    private long _progressSequence;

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
