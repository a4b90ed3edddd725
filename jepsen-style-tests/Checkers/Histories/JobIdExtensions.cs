using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

internal static class JobIdExtensions
{
    /// <summary>
    /// Returns the job id with its storage slot set to 0, so that ids returned to clients can be compared with ids from the log,
    /// which does not record slots.
    /// </summary>
    public static JobId Key(this JobId id) => id with { Slot = 0 };
}
