namespace RaftQueue.Jobs;

/// <summary>Completes external jobs, which wait for an event instead of a worker.</summary>
internal sealed class ExternalJobs(ShardState state, JobLifecycle lifecycle, CurrentJobs current, ViewWriter views)
    : JobStorePart(state)
{
    /// <summary>Applies a <see cref="CompleteCommand"/>. Repeating the command that finished the job changes nothing.</summary>
    public ResultCode Complete(ReadOnlySpan<byte> body)
    {
        if (!CompleteCommand.TryRead(body, out CompleteCommand command))
            return ResultCode.InvalidCommand;
        if (_state.Caller.IsForbiddenJob(command.Slot, command.Sequence))
            return ResultCode.Forbidden;
        if (!current.TryTouch(command.Slot, command.Sequence, out JobRecord job, out QueueState queue))
            return ResultCode.JobNotFound;
        _jobs.Run.Load(job.Run);
        if (job.AwaitsEvent)
            Finish(queue, ref job, command);
        else if (!IsRepeat(job, command))
            return ResultCode.WrongState;
        _entry.MixOutcome(command.Sequence);
        if (_entry.NeedsResult)
            views.WriteJobResult(command.Slot);
        return ResultCode.Ok;
    }

    private void Finish(QueueState queue, ref JobRecord job, scoped in CompleteCommand command)
    {
        job.Version++;
        if (!command.CompletedBy.IsEmpty)
            _jobs.SetRare(ref job, _jobs.Rare(job) with { CompletedBy = command.CompletedBy }, _jobs.DistrictOf(command.Slot));
        if (!command.Error.IsEmpty)
        {
            _jobs.Run.RecordWithoutLease(AttemptOutcome.Failed, command.Error, _entry.Now);
            lifecycle.CountFailure(queue, command.Slot, job);
            lifecycle.Finish(queue, command.Slot, ref job, JobState.Dead, JobReason.External, runLoaded: true);
            return;
        }

        // A job shows its last error until a success follows it in the history.
        if (!_jobs.Run.LastError.IsEmpty)
            _jobs.Run.RecordWithoutLease(AttemptOutcome.Succeeded, default, _entry.Now);
        _jobs.Run.SetResult(command.Result);
        lifecycle.CountSuccess(queue, lifecycle.TallyOf(queue, _jobs.Rare(job)));
        lifecycle.Finish(queue, command.Slot, ref job, JobState.Succeeded, JobReason.None, runLoaded: true);
    }

    private bool IsRepeat(in JobRecord job, scoped in CompleteCommand command) =>
        command.Error.IsEmpty
            ? job.State == JobState.Succeeded && _jobs.Rare(job).IsExternal && _jobs.Run.Result.SequenceEqual(command.Result)
            : job.WasCompletedWithError && _jobs.Run.LastError.SequenceEqual(command.Error);
}
