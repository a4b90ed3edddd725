using RaftQueue.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that declare recurring schedules.</summary>
public static class RaftQueueScheduleExtensions
{
    /// <summary>
    /// Declares a schedule that enqueues a job at the times of a cron expression:
    /// <c>services.AddJobSchedule("morning-report", new Report("daily"), "0 5 * * *")</c>.
    /// </summary>
    /// <remarks>
    /// The application stores the schedule in the background whenever it starts, which needs the <c>operate</c> role. A paused
    /// schedule stays paused, and unchanged timing keeps its run times. A failure is logged, fails the health check, and is
    /// retried unless the schedule is invalid. Removing the declaration does not delete the schedule.
    /// </remarks>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="name">The schedule's name, which is unique in the cluster.</param>
    /// <param name="payload">The payload of each job, or a <see cref="NewJob"/> with its own settings.</param>
    /// <param name="cron">The cron expression. See <see cref="NewSchedule.Cron"/>.</param>
    /// <param name="configure">Sets the options: <c>options => options.TimeZone = "Europe/Berlin"</c>.</param>
    /// <exception cref="ArgumentException">The queue name is invalid, or there is none.</exception>
    /// <exception cref="InvalidOperationException">A schedule with this name is already declared for the client.</exception>
    public static IServiceCollection AddJobSchedule<TJob>(
        this IServiceCollection services,
        string name,
        TJob payload,
        string cron,
        Action<JobScheduleOptions>? configure = null
    )
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(cron);
        return Add(services, name, payload, new NewSchedule(Queue: "") { Cron = cron }, configure);
    }

    /// <summary>Declares a schedule that enqueues a job at a fixed interval of at least a second.</summary>
    /// <inheritdoc cref="AddJobSchedule{T}(IServiceCollection, string, T, string, Action{JobScheduleOptions}?)"/>
    /// <exception cref="ArgumentOutOfRangeException">The interval is less than a second.</exception>
    public static IServiceCollection AddJobSchedule<TJob>(
        this IServiceCollection services,
        string name,
        TJob payload,
        TimeSpan every,
        Action<JobScheduleOptions>? configure = null
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(every, TimeSpan.FromSeconds(1));
        return Add(services, name, payload, new NewSchedule(Queue: "") { Every = every }, configure);
    }

    /// <summary>
    /// Declares a schedule that enqueues a job every <paramref name="everyMonths"/> months, on the day and at the wall time that
    /// <paramref name="startAt"/> has in the schedule's time zone. A shorter month uses its last day.
    /// </summary>
    /// <remarks>Pass a constant start, because another one changes the day. This needs cluster version 5.</remarks>
    /// <inheritdoc cref="AddJobSchedule{T}(IServiceCollection, string, T, string, Action{JobScheduleOptions}?)"/>
    /// <exception cref="ArgumentOutOfRangeException">The interval is less than a month.</exception>
    public static IServiceCollection AddJobSchedule<TJob>(
        this IServiceCollection services,
        string name,
        TJob payload,
        int everyMonths,
        DateTimeOffset startAt,
        Action<JobScheduleOptions>? configure = null
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(everyMonths, 1);
        return Add(
            services,
            name,
            payload,
            new NewSchedule(Queue: "") { EveryMonths = everyMonths, StartAt = startAt },
            configure
        );
    }

    private static string QueueOf<TJob>(TJob payload, string? queue)
    {
        Type type = JobTypes.TypeOf(payload);
        queue ??= payload is NewJob job ? job.Queue ?? job.DeclaredQueue : TypedJobs.QueueOf(type);
        return QueueNames.Check(queue ?? throw TypedJobs.NoQueue(type));
    }

    private static IServiceCollection Add<TJob>(
        IServiceCollection services,
        string name,
        TJob payload,
        NewSchedule timing,
        Action<JobScheduleOptions>? configure
    )
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var options = new JobScheduleOptions { StartAt = timing.StartAt };
        configure?.Invoke(options);
        if (timing.Cron is null && options.DayMatch is not null)
            throw new ArgumentException("DayMatch applies only to a cron expression.", nameof(configure));
        if (timing.Every is not null && options.TimeZone is not null)
            throw new ArgumentException("TimeZone applies only to a cron expression or to months.", nameof(configure));
        if (options.EndAt < options.StartAt)
            throw new ArgumentException("EndAt must not be before StartAt.", nameof(configure));
        timing = timing with
        {
            Queue = QueueOf(payload, options.Queue),
            StartAt = options.StartAt,
            EndAt = options.EndAt,
            TimeZone = options.TimeZone,
            DayMatch = options.DayMatch,
            Missed = options.Missed,
            Overlap = options.Overlap,
        };
        return new DeclaredSchedule(name, options.ClientName, timing, CreateJob).AddTo(services);

        NewJob CreateJob(RaftQueueClient client) => client.ToJob(payload, options: null) with { Queue = null };
    }
}
