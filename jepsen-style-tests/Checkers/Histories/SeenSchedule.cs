using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>What a response says about a schedule.</summary>
/// <param name="Tag">The entity tag, or null before the cluster has them.</param>
/// <param name="DoneBeforeMs">No occurrence before this time is left to run. It is the end if the schedule has ended.</param>
public sealed record SeenSchedule(long? Tag, long DoneBeforeMs)
{
    public static SeenSchedule Of(scoped in ScheduleView view) =>
        new(view.Tag, Math.Min(view.Times.FirstOrDefault(view.KnownThroughMs + 1), view.Spec.EndAtMs ?? long.MaxValue));
}
