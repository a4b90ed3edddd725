using System.Data.Common;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Forwards the jobs in an outbox to the cluster in row order, and then deletes the rows. Each committed row becomes exactly one
/// job, even if any process crashes along the way. A row that the cluster rejects stays in the outbox, and holds the later rows
/// of its group until it is corrected or deleted. If several relays run for one outbox, the one that holds a lease is active, and
/// another takes over when it stops. The relay keeps no state in its database session, so it works behind a connection pooler.
/// </summary>
/// <param name="database">A PostgreSQL, MariaDB or MySQL database with the tables of <see cref="OutboxSchema"/>.</param>
/// <param name="client">A client for the cluster.</param>
/// <param name="logger">
/// Receives one message for each cause that makes the database, the cluster or a queue unavailable, and one when it recovers.
/// </param>
/// <param name="schema">The database schema that contains the tables, or null for the connection's default.</param>
// The relay polls, because logical replication needs server settings, retains the database's log while the relay is down, and
// differs between databases. Every poll starts from the first row that is not held, because transactions do not commit in the
// order of their ids.
public sealed class OutboxRelay(DbDataSource database, RaftQueueClient client, ILogger logger, string? schema = null)
{
    /// <summary>
    /// How long a stopping relay waits for responses to its requests, so that it can delete the rows whose jobs were enqueued.
    /// </summary>
    internal static readonly TimeSpan ShutdownGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>A drain on standby fails after this many checks, so that the active relay can retry held rows.</summary>
    private const int MaxStandbyChecks = 10;

    private readonly string _holder = $"{Environment.MachineName} {Environment.ProcessId} {Guid.NewGuid()}";
    private readonly RelayDatabase _database = new(database, schema);
    private readonly RelayLog _log = new(logger);
    private readonly LeaseDuration _leaseDuration = new();
    private bool _mayHoldLease;
    private int _standbyChecks;

    /// <summary>
    /// Runs until <paramref name="stoppingToken"/> is cancelled, retrying while the database or the cluster is unavailable.
    /// </summary>
    public Task RunAsync(CancellationToken stoppingToken) => RunAsync(drains: false, CancellationToken.None, stoppingToken);

    /// <summary>Runs until the outbox is empty. It waits for an unavailable database or cluster, and for a full queue.</summary>
    /// <exception cref="RaftQueueException">
    /// Rejected rows remain (<c>outbox_held</c>), or the token does not allow the remaining rows (<c>unauthorized</c> or
    /// <c>forbidden</c>). All other rows have been relayed.
    /// </exception>
    /// <exception cref="DbException">The tables are missing, or the database user may not use them.</exception>
    /// <exception cref="OperationCanceledException"><paramref name="stoppingToken"/> was cancelled first.</exception>
    public async Task DrainAsync(CancellationToken stoppingToken)
    {
        if (!await RunAsync(drains: true, CancellationToken.None, stoppingToken).ConfigureAwait(false))
            throw new OperationCanceledException(stoppingToken);
    }

    /// <summary>Returns true if the relay ended because its work was complete.</summary>
    /// <param name="finish">Asks the relay to send the rows that are committed by now, if it can, and then to end.</param>
    /// <param name="stop">Asks the relay to end after its open requests.</param>
    internal async Task<bool> RunAsync(bool drains, CancellationToken finish, CancellationToken stop)
    {
        using IDisposable? untraced = TracingScope.Suppress();
        using var abort = new CancellationTokenSource();
        using var wake = CancellationTokenSource.CreateLinkedTokenSource(finish, stop);
        await using CancellationTokenRegistration stopping = stop.Register(() => abort.CancelAfter(ShutdownGracePeriod));
        var run = new RelayRun(drains, wake.Token, stop, abort.Token);
        _standbyChecks = 0;
        try
        {
            for (bool isLast = false; !isLast && !stop.IsCancellationRequested; )
            {
                isLast = finish.IsCancellationRequested;
                if (await TryRelayAsync(run).ConfigureAwait(false))
                    return true;
                await Task.Delay(ActiveRelay.RetryDelay, wake.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return false;
        }
        finally
        {
            if (_mayHoldLease)
                await ReleaseLeaseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>SQLSTATE class 42 covers missing tables, missing columns and missing privileges.</summary>
    private static bool NeedsOperator(Exception exception) => exception is DbException { SqlState: ['4', '2', ..] };

    private static async Task ThrowIfHeldAsync(HeldRows held, CancellationToken cancellationToken)
    {
        if (await held.DescribeAsync(cancellationToken).ConfigureAwait(false) is { } problem)
            throw new RaftQueueException("outbox_held", problem);
    }

    /// <summary>Relays rows for as long as this relay holds the lease. Returns true if the run is complete.</summary>
    private async Task<bool> TryRelayAsync(RelayRun run)
    {
        try
        {
            return await _database
                .UseAsync((connection, dialect) => RelayAsync(connection, dialect, run), run.Stop)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (run.Stop.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception exception) when (RelayDatabase.IsFailure(exception) && !(run.Drains && NeedsOperator(exception)))
        {
            _log.Failed(RelayLog.Database, RelayDatabase.Describe(exception));
            return false;
        }
    }

    private async Task<bool> RelayAsync(DbConnection connection, SqlDialect dialect, RelayRun run)
    {
        var table = new OutboxTable(connection, dialect);
        var held = new HeldRows(connection, dialect);
        using var lease = new RelayLease(connection, dialect, _holder, _leaseDuration);
        _mayHoldLease = true; // the statement can take effect even if the call fails
        if (await lease.TryAcquireAsync(run.Abort).ConfigureAwait(false))
        {
            _log.Standby(false);
            if (await new ActiveRelay(client, table, held, lease, _log, run).RunAsync().ConfigureAwait(false))
            {
                if (run.Drains)
                    await ThrowIfHeldAsync(held, run.Stop).ConfigureAwait(false);
                return true;
            }
        }

        _mayHoldLease = false;
        _log.Recovered(RelayLog.Database);
        _log.Standby(true);
        return run.Drains && await IsDrainedByOtherRelayAsync(table, held, run.Stop).ConfigureAwait(false);
    }

    private async Task<bool> IsDrainedByOtherRelayAsync(OutboxTable table, HeldRows held, CancellationToken cancellationToken)
    {
        if (await table.GetLagAsync(cancellationToken).ConfigureAwait(false) is null)
            return true;
        _standbyChecks = await table.HasUnheldRowsAsync(cancellationToken).ConfigureAwait(false) ? 0 : _standbyChecks + 1;
        if (_standbyChecks >= MaxStandbyChecks)
            await ThrowIfHeldAsync(held, cancellationToken).ConfigureAwait(false);
        return false;
    }

    /// <summary>Uses a new connection, because cancelling a command can break the connection that ran it.</summary>
    private async Task ReleaseLeaseAsync()
    {
        using var timeout = new CancellationTokenSource(ShutdownGracePeriod);
        try
        {
            await _database.UseAsync(ReleaseAsync, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException || RelayDatabase.IsFailure(exception))
        {
            _log.LeaseNotReleased(RelayDatabase.Describe(exception));
        }

        async Task<bool> ReleaseAsync(DbConnection connection, SqlDialect dialect)
        {
            using var lease = new RelayLease(connection, dialect, _holder, _leaseDuration);
            return await lease.ReleaseAsync(timeout.Token).ConfigureAwait(false);
        }
    }
}
