namespace RaftQueue.Jobs;

public static class JobStates
{
    /// <summary>The number of states, which is also the number of counters per queue.</summary>
    public const int Count = 7;

    /// <summary>Returns whether the state is final, so that the job does not run again without an explicit request.</summary>
    public static bool IsFinished(this JobState state) => state is JobState.Succeeded or JobState.Dead or JobState.Cancelled;

    /// <summary>Returns the state's name in the HTTP API.</summary>
    public static string Text(this JobState state) =>
        state switch
        {
            JobState.Scheduled => "scheduled",
            JobState.Ready => "ready",
            JobState.Leased => "leased",
            JobState.Succeeded => "succeeded",
            JobState.Dead => "dead",
            JobState.Cancelled => "cancelled",
            _ => "blocked",
        };
}
