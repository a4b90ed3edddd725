namespace RaftQueue.Checkers.Model;

/// <summary>Resume states, which a lease stores and every later lease of the job receives.</summary>
public sealed partial class JobModel
{
    private const int MaxFailureResets = 1_000;

    private void StoreResumeState(ModelJob job, ModelResume? write)
    {
        if (write is null)
            return;
        if (write.Sequence < job.ResumeSequence)
        {
            Coverage.Add("resume states that a later one had overtaken");
            return;
        }

        job.ResumeSequence = write.Sequence ?? job.ResumeSequence;
        (job.ResumeState, job.Writes.Latest) = (write.State, Gates.HasResumePatches ? write : null);
        Coverage.Add("resume states");
        if (write.Progressed && job is { Failures: > 0, FailureResets: < MaxFailureResets })
        {
            (job.Failures, job.FailureResets) = (0, job.FailureResets + 1);
            Coverage.Add("resume states that reset failures");
        }

        if (job.DiesAtIfReleased is null)
            return;
        (job.DiesAtIfReleased, job.HasBegun) = (null, true);
        Coverage.Add("resume states that ended an expiry");
    }

    private ModelItem WithWholeState(ModelItem item, string verb) =>
        item.Patch is not null && Gates.PatchesAcrossLeases && IsTokenValid(item.Token, verb, out ModelJob? job, out _)
            ? job!.Writes.Resolve(item, verb, job.ResumeState, Coverage)
            : item with
            {
                Patch = null,
            };

    /// <summary>Returns whether a nack will make its job dead.</summary>
    private bool IsFatal(ModelItem nack)
    {
        if (!IsTokenValid(nack.Token, "nack", out ModelJob? job, out bool isLate) || job!.CancelRequested)
            return false;
        bool isOvertaken = nack.Resume?.Sequence < job.ResumeSequence;
        bool resets = nack.Resume is { Progressed: true } && !isOvertaken && job.FailureResets < MaxFailureResets;
        // A late nack takes the place of the expiry, which has been counted already.
        return nack.Dead || (resets ? 1 : job.Failures + (isLate ? 0 : 1)) >= job.MaxAttempts;
    }

    private void ClearResumeState(ModelJob job, string by)
    {
        if (job.ResumeState is not null)
            Coverage.Add($"resume states cleared by {by}");
        job.ResumeState = null;
    }
}
