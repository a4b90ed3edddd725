using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Outbox;

/// <summary>
/// Runs a relay for the lifetime of the application. It starts after all hosted services, any of which may migrate the database,
/// and stops after them, because requests and jobs commit rows until then.
/// </summary>
internal sealed class RelayService(OutboxRelay relay, IHostApplicationLifetime lifetime, ILogger logger)
    : IHostedLifecycleService,
        IDisposable
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _finish = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _relay = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        lifetime.ApplicationStarted.Register(() => _relay = Task.Run(RunAsync, CancellationToken.None));
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Sends the remaining rows while the shutdown timeout allows it. The lease is released even after that timeout, because the
    /// next relay would otherwise have to wait for it to expire.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await _finish.CancelAsync().ConfigureAwait(false);
        await _relay
            .WaitAsync(OutboxRelay.ShutdownGracePeriod, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _stop.CancelAsync().ConfigureAwait(false);
        await _relay
            .WaitAsync(2 * OutboxRelay.ShutdownGracePeriod, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Ends the relay of a host that was not stopped. It may still use the token sources.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _finish.Cancel();
    }

    private async Task RunAsync()
    {
        do
        {
            try
            {
                await relay.RunAsync(drains: false, _finish.Token, _stop.Token).ConfigureAwait(false);
            }
            catch (ObjectDisposedException) when (_stop.IsCancellationRequested)
            {
                return; // The host has disposed the data source or the client.
            }
            catch (Exception exception)
            {
                logger.LogError(exception, "The outbox relay failed and will restart in 30 seconds");
                await Task.Delay(PauseAfterFailure, _finish.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        } while (!_finish.IsCancellationRequested && !_stop.IsCancellationRequested);
    }
}
