using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Stores the declared schedules in the background, so that an unavailable cluster does not delay the application's start. Every
/// instance of the application does so. The cluster keeps a schedule's pause, and its run times if the timing is unchanged.
/// </summary>
internal sealed class ScheduleWriter(
    IEnumerable<DeclaredSchedule> declared,
    IServiceProvider services,
    IHostApplicationLifetime application,
    ILogger<ScheduleWriter> logger
) : BackgroundService
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);

    private readonly List<(DeclaredSchedule Declared, RaftQueueClient Client, NewSchedule Schedule)> _pending = [];

    /// <summary>Creates the schedules first, so that a mistake that needs no cluster to be found stops the host.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (DeclaredSchedule schedule in declared)
        {
            // A test queue stores its schedules itself, when its client is first resolved.
            RaftQueueClient client = ClientRegistry.Resolve(services, schedule.ClientName);
            if (!ClientRegistry.IsReplaced(services) && !DesignTime.IsActive)
                _pending.Add((schedule, client, schedule.Create(client)));
        }

        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A version that fails to start must not change the schedules of the version that keeps running.
        using var started = CancellationTokenSource.CreateLinkedTokenSource(application.ApplicationStarted, stoppingToken);
        await Task.Delay(Timeout.Infinite, started.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await Task.WhenAll(_pending.Select(each => PutAsync(each.Declared, each.Client, each.Schedule, stoppingToken)))
            .ConfigureAwait(false);
    }

    private async Task PutAsync(
        DeclaredSchedule declared,
        RaftQueueClient client,
        NewSchedule schedule,
        CancellationToken stoppingToken
    )
    {
        var recent = new RecentMessages();
        for (
            TimeSpan delay = FirstRetryDelay;
            !stoppingToken.IsCancellationRequested;
            delay = delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay
        )
        {
            try
            {
                await client.PutScheduleAsync(declared.Name, schedule, stoppingToken).ConfigureAwait(false);
                declared.Error = null;
                logger.LogInformation("Stored the schedule {Schedule} for queue {Queue}", declared.Name, schedule.Queue);
                return;
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                // An unhandled exception in a hosted service would stop the application.
                declared.Error = exception;
                if (DeclaredSchedule.IsInvalid(exception))
                {
                    logger.LogError(
                        "The schedule {Schedule} is invalid and was not stored: {Error}",
                        declared.Name,
                        exception.Message
                    );
                    return;
                }

                if (recent.ShouldLog(exception.Message))
                    logger.LogError(
                        "Cannot store the schedule {Schedule}; still trying: {Error}",
                        declared.Name,
                        exception.Message
                    );
            }

            await Task.Delay(delay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
