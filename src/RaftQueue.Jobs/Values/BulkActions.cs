namespace RaftQueue.Jobs;

public static class BulkActions
{
    public static bool AppliesTo(this BulkAction action, JobState state) =>
        action switch
        {
            BulkAction.Cancel => !state.IsFinished(),
            BulkAction.Move => state == JobState.Dead || (!state.IsFinished() && state != JobState.Leased),
            BulkAction.Retry => state is JobState.Dead or JobState.Cancelled,
            _ => state.IsFinished(),
        };
}
