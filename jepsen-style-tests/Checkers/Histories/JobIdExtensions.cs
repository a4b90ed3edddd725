using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

internal static class JobIdExtensions
{
    /// <summary>Returns the job id without its slot, because the log does not record slots.</summary>
    public static JobId Key(this JobId id) => id with { Slot = 0 };
}
