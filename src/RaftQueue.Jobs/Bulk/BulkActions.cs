namespace RaftQueue.Jobs;

public static class BulkActions
{
    public static bool IsMove(this BulkAction action) => action is BulkAction.Move or BulkAction.MoveBack;

    /// <summary>
    /// Returns whether the action can apply to jobs in a state. A cancel applies to a cancelled job only if a dependency caused
    /// the cancellation.
    /// </summary>
    public static bool AppliesTo(this BulkAction action, JobState state) =>
        action switch
        {
            BulkAction.Cancel => state is not (JobState.Succeeded or JobState.Dead),
            BulkAction.Move or BulkAction.MoveBack => state == JobState.Dead || (!state.IsFinished() && state != JobState.Leased),
            BulkAction.Retry => state is JobState.Dead or JobState.Cancelled,
            BulkAction.RetryNow => state == JobState.Scheduled,
            _ => state.IsFinished(),
        };
}
