using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Configures a schedule that <c>AddJobSchedule</c> declares.</summary>
public sealed class JobScheduleOptions
{
    /// <summary>The queue that receives the jobs. The default is the queue that the payload's type declares.</summary>
    public string? Queue { get; set; }

    /// <summary>The key of the client that stores the schedule, or null for the default client.</summary>
    public string? ClientName { get; set; }

    /// <inheritdoc cref="NewSchedule.StartAt"/>
    public DateTimeOffset? StartAt { get; set; }

    /// <inheritdoc cref="NewSchedule.EndAt"/>
    public DateTimeOffset? EndAt { get; set; }

    /// <inheritdoc cref="NewSchedule.TimeZone"/>
    public string? TimeZone { get; set; }

    /// <inheritdoc cref="NewSchedule.DayMatch"/>
    public DayMatch? DayMatch { get; set; }

    /// <summary>What happens to the runs that were due while the cluster was unavailable.</summary>
    public MissedRuns? Missed { get; set; }

    /// <summary>What happens to a run that is due while the previous job is unfinished.</summary>
    public ScheduleOverlap? Overlap { get; set; }
}
