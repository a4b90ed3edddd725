namespace RaftQueue.Client;

/// <summary>Converts the outcome of a run to the lease operation that reports it.</summary>
internal static class OutcomeItems
{
    /// <summary>Returns an <see cref="Ack"/>, <see cref="Nack"/>, <see cref="Release"/> or <see cref="Reschedule"/>.</summary>
    public static object Of(RunningJob running, JobOutcome outcome)
    {
        if (running.IsPermanentFailure(outcome))
            running.FindResumable()?.OnDying();
        IReadOnlyList<NewLogLine>? logs = running.Logs?.FinalBatch();
        (JsonText State, long Sequence, bool? Progressed)? unsent = outcome.IsSuccess ? null : running.State?.Next();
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
                ResumeSequence = unsent?.Sequence,
                Progressed = unsent?.Progressed,
            },

            // Without a sequence number, the state is stored whatever was sent before.
            JobOutcome.Return { State: { } state } waiting => new Release(running.Token)
            {
                Delay = waiting.Delay,
                Reason = waiting.Reason,
                Started = true,
                Then = outcome.FollowUps,
                DependsOn = waiting.Wait?.DependsOn,
                OnDependencyFailure = waiting.Wait?.OnFailure,
                AwaitMessage = waiting.AwaitMessage,
                ResumeState = state,
                Progressed = unsent?.Progressed,
            },
            JobOutcome.Return back => new Release(running.Token)
            {
                Delay = back.Delay,
                Reason = back.Reason,
                Started = back.Started,
                ResumeState = unsent?.State,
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
