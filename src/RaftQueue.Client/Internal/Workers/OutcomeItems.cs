namespace RaftQueue.Client;

/// <summary>Converts the outcome of a run to the lease operation that reports it.</summary>
internal static class OutcomeItems
{
    /// <summary>Returns an <see cref="Ack"/>, <see cref="Nack"/>, <see cref="Release"/> or <see cref="Reschedule"/>.</summary>
    public static object Of(RunningJob run, JobOutcome outcome)
    {
        IReadOnlyList<NewLogLine>? logs = run.Logs?.FinalBatch();
        (JsonText State, long Sequence, bool? Progressed)? unsent = outcome.IsSuccess ? null : run.State?.Next();
        return outcome switch
        {
            JobOutcome.Success success => new Ack(run.Token, success.Result) { Then = outcome.FollowUps, Logs = logs },
            JobOutcome.Failure failure => new Nack(run.Token, failure.Error)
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
            JobOutcome.Return { Wait: { } wait } waiting => new Release(run.Token)
            {
                Reason = waiting.Reason,
                Started = true,
                Then = outcome.FollowUps,
                DependsOn = wait.DependsOn,
                OnDependencyFailure = wait.OnFailure,
                ResumeState = run.Resumable!.StateWith(wait),
                Progressed = unsent?.Progressed,
            },
            JobOutcome.Return back => new Release(run.Token)
            {
                Delay = back.Delay,
                Reason = back.Reason,
                Started = back.Started,
                ResumeState = unsent?.State,
                ResumeSequence = unsent?.Sequence,
                Progressed = unsent?.Progressed,
            },
            JobOutcome.Repeat again => new Reschedule(run.Token)
            {
                Delay = again.Delay,
                Payload = again.Payload,
                Logs = logs,
                Then = outcome.FollowUps,
            },
            _ => throw new InvalidOperationException($"Unknown outcome: {outcome}."),
        };
    }
}
