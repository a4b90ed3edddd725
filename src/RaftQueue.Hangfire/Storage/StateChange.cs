using Hangfire.States;

namespace RaftQueue.Hangfire;

/// <summary>What one transaction writes about a job.</summary>
internal sealed class StateChange(string jobId)
{
    public string JobId => jobId;

    public IState? State { get; set; }

    /// <summary>The candidates that election filters replaced, such as the Failed state before a retry.</summary>
    public List<IState> Traversed { get; } = [];

    /// <summary>The queue of an Enqueued state.</summary>
    public string? Queue { get; set; }

    /// <summary>How long a job in a final state is to be kept.</summary>
    public TimeSpan? ExpireIn { get; set; }

    /// <summary>
    /// Returns the time until a state is due. A delay, unlike a point in time, does not depend on the cluster's clock agreeing
    /// with this machine's. It is limited to the longest delay that the cluster accepts.
    /// </summary>
    public static TimeSpan DelayOf(IState state)
    {
        if (state is not ScheduledState { EnqueueAt: var due })
            return TimeSpan.Zero;
        TimeSpan delay = (due.Kind == DateTimeKind.Local ? due.ToUniversalTime() : due) - DateTime.UtcNow;
        return TimeSpan.FromTicks(Math.Clamp(delay.Ticks, 0, JobCreation.Forever.Ticks));
    }
}
