namespace RaftQueue.Jobs;

/// <summary>Extension methods for <see cref="BulkAction"/>.</summary>
public static class BulkActions
{
    /// <summary>Returns whether the action applies to jobs in this state.</summary>
    public static bool AppliesTo(this BulkAction action, JobState state) =>
        action switch
        {
            BulkAction.Cancel => !state.IsFinished(),
            BulkAction.Move => state == JobState.Dead || (!state.IsFinished() && state != JobState.Leased),
            BulkAction.Retry => state is JobState.Dead or JobState.Cancelled,
            _ => state.IsFinished(),
        };
}
