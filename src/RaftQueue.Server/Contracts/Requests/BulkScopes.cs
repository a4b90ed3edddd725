using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>The rules on actions and filters that a bulk change and its count share.</summary>
internal static class BulkScopes
{
    public const string TreeNeedsCancel = "Is only allowed with the action \"cancel\".";

    /// <summary>The names of the actions, in the order of their numbers.</summary>
    public static Fields Actions { get; } = new("cancel", "retry", "delete", "move", "return");

    public static BulkAction ActionAt(int index) => (BulkAction)((int)BulkAction.Cancel + index);

    /// <summary>Returns an error message if no job is in a state that both the filter and the action allow.</summary>
    public static string? FindContradiction(BulkAction action, JobFilter filter)
    {
        (bool IsSet, JobState State, string Rule)[] implied =
        [
            (filter.Retrying == true, JobState.Scheduled, "a retrying job is always scheduled"),
            (filter.HoldsGroup, JobState.Dead, "holdsGroup selects only dead jobs"),
            (filter.HasUnreadMessages, JobState.Succeeded, "unreadMessages selects only succeeded jobs"),
        ];
        foreach ((_, JobState state, string rule) in implied.Where(static one => one.IsSet))
        {
            if (!filter.AllowsState(state))
                return $"Can never match, because {rule}. Omit the criterion that needs another state.";
            filter.States = 1 << (int)state;
        }

        if (action.SelectedStates(filter) != 0)
            return null;
        return action.SelectedStates(filter with { FailedAfterMs = null, FailedBeforeMs = null }) != 0
            ? "Can never match, because failedAfter and failedBefore select only dead and retrying jobs."
            : $"Can never match. {ScopeOf(action)}";
    }

    private static string ScopeOf(BulkAction action) =>
        action switch
        {
            BulkAction.Delete => "Only finished jobs can be deleted. Cancel the jobs first ('raftqueue jobs cancel'), "
                + "or delete all of a queue's jobs that are not running ('raftqueue queues purge').",
            BulkAction.Cancel => "Succeeded and dead jobs cannot be cancelled. Delete them instead ('raftqueue jobs delete'). "
                + "To cancel the dead jobs that hold their groups, use the filter \"holdsGroup\".",
            BulkAction.Retry =>
                "A bulk retry applies to dead and cancelled jobs or, with the filter \"retrying\", to jobs in their "
                    + "backoff ('raftqueue jobs retry --retrying'). Retry a succeeded job by its id ('raftqueue job retry').",
            _ =>
                "Only waiting and dead jobs can be moved. Retry cancelled jobs first ('raftqueue jobs retry --state cancelled').",
        };
}
