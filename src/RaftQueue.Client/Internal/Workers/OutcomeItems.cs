namespace RaftQueue.Client;

/// <summary>Converts the outcome of a run to the lease operation that reports it.</summary>
internal static class OutcomeItems
{
    /// <summary>Returns an <see cref="Ack"/>, <see cref="Nack"/>, <see cref="Release"/> or <see cref="Reschedule"/>.</summary>
    public static object Of(RunningJob running, JobOutcome outcome, bool mayPatch)
    {
        if (running.IsPermanentFailure(outcome))
            running.FindResumable()?.OnDying();
        IReadOnlyList<NewLogLine>? logs = running.Logs?.FinalBatch();
        StateWrite? unsent = outcome switch
        {
            { IsSuccess: true } => null,
            JobOutcome.Return { State: { } waiting } => running.GetOrCreateState().Last(waiting, mayPatch),
            _ => running.State?.Next(mayPatch),
        };
        return outcome switch
        {
            JobOutcome.Success success => new Ack(running.Token, success.Result) { Then = outcome.FollowUps, Logs = logs },
            JobOutcome.Failure failure => new Nack(running.Token, failure.Error)
            {
                Delay = failure.Delay,
                Dead = failure.Final ? true : null,
                Logs = logs,
                Then = outcome.FollowUps,
                ThenOnlyIfDead = outcome.FollowUps is null ? null : true,
                ResumeState = unsent?.State,
                ResumePatch = unsent?.Patch,
                ResumeBase = unsent?.Base,
                ResumeSequence = unsent?.Sequence,
                Progressed = unsent?.Progressed,
            },
            JobOutcome.Return back => new Release(running.Token)
            {
                Delay = back.Delay,
                Reason = back.Reason,
                Started = back.Started || back.State is not null,
                Then = back.State is null ? null : outcome.FollowUps,
                DependsOn = back.Wait?.DependsOn,
                OnDependencyFailure = back.Wait?.OnFailure,
                AwaitMessage = back.AwaitMessage,
                ResumeState = unsent?.State,
                ResumePatch = unsent?.Patch,
                ResumeBase = unsent?.Base,
                ResumeSequence = unsent?.Sequence,
                Progressed = unsent?.Progressed,
            },
            JobOutcome.Repeat again => new Reschedule(running.Token)
            {
                Delay = again.Delay,
                Payload = again.Payload,
                ReadMessages = running.FindResumable()?.Document.CountReadMessages() is [_, ..] counts ? counts : null,
                Logs = logs,
                Then = outcome.FollowUps,
            },
            _ => throw new InvalidOperationException($"Unknown outcome: {outcome}."),
        };
    }
}
