using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Outbox;

/// <summary>Runs a relay for the lifetime of the application.</summary>
internal sealed class RelayService(OutboxRelay relay, ILogger logger) : BackgroundService
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await relay.RunAsync(stoppingToken).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                // An unhandled exception in a hosted service would stop the application.
                logger.LogError(exception, "The outbox relay failed and will restart in 30 seconds");
                await Task.Delay(PauseAfterFailure, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
