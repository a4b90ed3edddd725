using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Changes the resume state of the job whose run data is loaded in <see cref="JobTable.Run"/>. The state is a separate
/// blob, so that it is not rewritten with every attempt and progress report. After a change, the caller must save the run data.
/// </summary>
internal sealed class ResumeStates(ShardState state) : JobStorePart(state)
{
    /// <summary>Applies a write of the job's current lease, unless a later write of that lease has overtaken it.</summary>
    public void Apply(ref JobRecord job, scoped in ResumeWrite write)
    {
        if (write.IsEmpty || write.Sequence < _jobs.Run.ResumeSequence)
            return;
        _jobs.Run.ResumeSequence = write.Sequence ?? _jobs.Run.ResumeSequence;
        Set(write.State);
        _jobs.Run.IsResumeStatePatchable = write.Sequence is not null && _state.Gates.HasResumePatches;
        if (ResetsFailures(job, write))
        {
            _jobs.Run.ForgivenAttempts = job.Attempt - 1;
            _jobs.Run.FailureResets++;
        }

        if (_jobs.Run.ExpiresAt == 0)
            return;
        // Work has been done, so the job no longer expires, even if the expiry of this lease is undone later.
        _jobs.Run.ExpiresAt = 0;
        job.Set(JobFlags.HasBegun);
    }

    /// <summary>
    /// Applies a patch of the job's current lease if the state is exactly that of its base, and the result is valid. Otherwise it
    /// changes nothing, which is also right for a patch that is repeated or has been overtaken.
    /// </summary>
    public void Apply(ref JobRecord job, scoped in ResumePatch patch)
    {
        using var patched = new PooledBuffer();
        Apply(ref job, Resolve(patch, patched));
    }

    /// <summary>Returns the whole write that a patch amounts to, or an empty one if the patch does not apply.</summary>
    /// <param name="patched">Receives the state of that write.</param>
    public ResumeWrite Resolve(scoped in ResumePatch patch, PooledBuffer patched)
    {
        bool hasBase = patch.BaseSequence is { } sequence
            ? _jobs.Run.IsResumeStatePatchable && sequence == _jobs.Run.ResumeSequence
            : _jobs.Run.IsResumeStateAsLeased;
        if (!hasBase)
            return default;
        int length = _jobs.Run.ResumeState.Length;
        _entry.Work.AddParsed(length + patch.Operations.Length);
        using var stored = new PooledBuffer(length);
        _jobs.Blobs.Read(_jobs.Run.ResumeState, stored.GetSpan(length));
        stored.Advance(length);
        _entry.Work.AddJsonValues(stored.WrittenSpan.Count((byte)','));
        patched.Reserve(length + patch.Operations.Length);
        if (
            !JsonPatch.TryApply(patch.Operations, stored.WrittenMemory, patched)
            || patched.Length > JobLimits.MaxResumeStateBytes
        )
            return default;
        return new ResumeWrite
        {
            State = patched.WrittenSpan,
            Sequence = patch.Sequence,
            Progressed = patch.Progressed,
        };
    }

    /// <summary>
    /// Returns whether a write resets the job's failures. A job without failures uses none of its resets, which a healthy cursor
    /// would otherwise exhaust in 17 minutes. A worker thus cannot predict its job's death, so a nack has thenOnlyIfDead.
    /// </summary>
    public bool ResetsFailures(in JobRecord job, scoped in ResumeWrite write) =>
        write is { Progressed: true, IsEmpty: false }
        && (write.Sequence ?? long.MaxValue) >= _jobs.Run.ResumeSequence
        && _jobs.Run.CountedAttempts(job) > 1
        && _jobs.Run.FailureResets < JobLimits.MaxFailureResets;

    /// <summary>Removes the state of a job whose run has succeeded.</summary>
    public void EndRun()
    {
        _jobs.Run.ResumeSequence = 0;
        Set(default);
    }

    /// <summary>
    /// Gives a job another state, or none if <paramref name="text"/> is empty. Unlike the other methods, this loads and saves the
    /// run data itself.
    /// </summary>
    public void Replace(ref JobRecord job, ReadOnlySpan<byte> text, int district)
    {
        if (text.IsEmpty && _jobs.Run.BlobsOf(job.Run).ResumeState.IsNone)
            return;
        _jobs.Run.Load(job.Run);
        Set(text);
        _jobs.SaveRun(ref job, district);
    }

    private void Set(ReadOnlySpan<byte> text)
    {
        _jobs.Run.IsResumeStatePatchable = _jobs.Run.IsResumeStateAsLeased = false;
        _jobs.FreeBlob(_jobs.Run.ResumeState);
        _jobs.Run.ResumeState = text.IsEmpty ? default : _jobs.Blobs.Write(text);
    }
}
