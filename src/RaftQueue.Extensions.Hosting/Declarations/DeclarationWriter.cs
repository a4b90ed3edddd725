using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Stores the declarations in the background, so that an unavailable cluster does not delay the application's start. Every
/// instance of the application does so.
/// </summary>
internal sealed class DeclarationWriter(
    IEnumerable<Declaration> declarations,
    IServiceProvider services,
    IHostApplicationLifetime application,
    ILogger<DeclarationWriter> logger
) : BackgroundService
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxDelayAfterRejection = TimeSpan.FromSeconds(30);

    /// <summary>The delay is short, because workers wait for the declarations when the cluster returns.</summary>
    private static readonly TimeSpan MaxDelayWhileUnavailable = TimeSpan.FromSeconds(1);

    private readonly List<Func<CancellationToken, Task>> _writes = [];

    /// <summary>Prepares the requests first, so that a mistake that needs no cluster to be found stops the host.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (string? clientName in declarations.Select(each => each.ClientName).Distinct(StringComparer.Ordinal))
        {
            // A test queue stores its declarations itself, when its client is first resolved.
            RaftQueueClient client = ClientRegistry.Resolve(services, clientName);
            if (ClientRegistry.IsReplaced(services) || DesignTime.IsActive)
                continue;
            var declared = ClientDeclarations.Of(services, clientName);
            application.ApplicationStarted.Register(declared.OnStarted);
            foreach (DeclarationState state in declared.States)
            {
                Func<CancellationToken, Task> attempt = state.Prepare(client);
                Task earlier = Task.WhenAll(
                    declared.States.Where(other => state.Declaration.Follows(other.Declaration)).Select(other => other.Stored)
                );
                _writes.Add(stoppingToken => StoreAsync(state, attempt, earlier, stoppingToken));
            }
        }

        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A version that fails to start must not change anything for the version that keeps running.
        using var started = CancellationTokenSource.CreateLinkedTokenSource(application.ApplicationStarted, stoppingToken);
        await Task.Delay(Timeout.Infinite, started.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await Task.WhenAll(_writes.Select(write => write(stoppingToken))).ConfigureAwait(false);
    }

    private async Task StoreAsync(
        DeclarationState state,
        Func<CancellationToken, Task> attempt,
        Task earlier,
        CancellationToken stoppingToken
    )
    {
        await earlier.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        (string kind, string name, _) = state.Declaration;
        var recent = new RecentMessages();
        for (TimeSpan delay = FirstRetryDelay; !stoppingToken.IsCancellationRequested; delay *= 2)
        {
            try
            {
                await attempt(stoppingToken).ConfigureAwait(false);
                logger.LogInformation("Stored the {Kind} {Name}", kind, name);
                return;
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception) when (DeclarationState.IsInvalid(exception))
            {
                logger.LogError("The {Kind} {Name} is invalid and was not stored: {Error}", kind, name, exception.Message);
                return;
            }
            catch (Exception exception)
            {
                // An unhandled exception in a hosted service would stop the application.
                if (recent.ShouldLog(exception.Message))
                    logger.LogError(
                        "Cannot store the {Kind} {Name}; still trying: {Error}",
                        kind,
                        name,
                        state.Explain(exception)
                    );
                TimeSpan max = DeclarationState.IsRejection(exception) ? MaxDelayAfterRejection : MaxDelayWhileUnavailable;
                delay = delay < max ? delay : max;
            }

            await Task.Delay(delay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
