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

    /// <summary>
    /// Returns the bit mask of the states in which the action selects the jobs of a filter. Unlike in a filter, 0 means none.
    /// </summary>
    public static int SelectedStates(this BulkAction action, scoped in JobFilter filter)
    {
        bool cancelsDead = filter.HoldsGroup && action == BulkAction.Cancel;
        int states = 0;
        for (int state = 0; state < JobStates.Count; state++)
        {
            if (filter.AllowsState((JobState)state) && (cancelsDead || action.AppliesTo((JobState)state)))
                states |= 1 << state;
        }

        return states;
    }

    /// <summary>
    /// Returns a filter for the jobs that the action would select. <see cref="SelectedStates"/> must not be 0. The cancellation
    /// of a tree also selects its dead jobs.
    /// </summary>
    public static JobFilter Selection(this BulkAction action, JobFilter filter, bool isTree) =>
        filter with
        {
            States = isTree ? filter.States : action.SelectedStates(filter),
            OnlyCancellableOrDead = action == BulkAction.Cancel,
        };
}
