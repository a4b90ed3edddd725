using System.Data.Common;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Forwards the jobs in an outbox to the cluster in row order, and then deletes the rows. Each committed row becomes exactly one
/// job, even if any process crashes along the way. If several relays run for one outbox, the one that holds a lease is active,
/// and another takes over when it stops. The relay keeps no state in its database session, so it works behind a connection
/// pooler.
/// </summary>
/// <param name="database">A PostgreSQL, MariaDB or MySQL database with the tables of <see cref="OutboxSchema"/>.</param>
/// <param name="client">A client for the cluster.</param>
/// <param name="logger">
/// Receives one message when the database, the cluster or a queue becomes unavailable, and one when it recovers.
/// </param>
public sealed class OutboxRelay(DbDataSource database, RaftQueueClient client, ILogger logger)
{
    private const int MaxConcurrentQueues = 8;
    private const string Database = "The database";
    private const string Cluster = "The cluster";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the relay keeps starting requests before it deletes the enqueued rows and reads again.
    /// </summary>
    private static readonly TimeSpan MaxRoundDuration = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a stopping relay waits for responses to its requests, so that it can delete the rows whose jobs were enqueued.
    /// </summary>
    private static readonly TimeSpan ShutdownGracePeriod = TimeSpan.FromSeconds(5);

    private readonly string _holder = $"{Environment.MachineName} {Environment.ProcessId} {Guid.NewGuid()}";
    private readonly RelayLog _log = new(logger);
    private readonly Dictionary<string, long> _heldUntil = new(StringComparer.Ordinal);
    private readonly LeaseDuration _leaseDuration = new();
    private bool _mayHoldLease;

    /// <summary>
    /// Runs until <paramref name="stoppingToken"/> is cancelled, retrying while the database or the cluster is unavailable.
    /// </summary>
    public Task RunAsync(CancellationToken stoppingToken) => RunAsync(untilEmpty: false, stoppingToken);

    /// <summary>Runs until the outbox is empty or <paramref name="stoppingToken"/> is cancelled.</summary>
    public Task DrainAsync(CancellationToken stoppingToken) => RunAsync(untilEmpty: true, stoppingToken);

    private static bool IsDatabaseFailure(Exception exception) =>
        exception is DbException or IOException or SocketException or TimeoutException;

    private async Task RunAsync(bool untilEmpty, CancellationToken stoppingToken)
    {
        using var abort = new CancellationTokenSource();
        await using CancellationTokenRegistration stopping = stoppingToken.Register(() => abort.CancelAfter(ShutdownGracePeriod));
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                if (await TryRelayAsync(untilEmpty, stoppingToken, abort.Token).ConfigureAwait(false))
                    break;
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                break;
            }
            catch (Exception exception) when (IsDatabaseFailure(exception))
            {
                _log.Failed(Database, exception.Message);
            }

            await Task.Delay(RetryDelay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_mayHoldLease)
            await ReleaseLeaseAsync().ConfigureAwait(false);
    }

    /// <summary>Relays rows for as long as this relay holds the lease. Returns true if a drain is complete.</summary>
    private async Task<bool> TryRelayAsync(bool untilEmpty, CancellationToken stoppingToken, CancellationToken abort)
    {
        await using DbConnection connection = await database.OpenConnectionAsync(stoppingToken).ConfigureAwait(false);
        SqlDialect dialect = await SqlDialect.DetectAsync(connection, stoppingToken).ConfigureAwait(false);
        var table = new OutboxTable(connection, dialect);
        using var lease = new RelayLease(connection, dialect, _holder, _leaseDuration);
        _mayHoldLease = true; // the statement can take effect even if the call fails
        if (await lease.TryAcquireAsync(abort).ConfigureAwait(false))
        {
            _log.Standby(false);
            if (await RelayAsync(table, lease, untilEmpty, stoppingToken, abort).ConfigureAwait(false))
                return true;
        }

        _mayHoldLease = false;
        _log.Recovered(Database);
        _log.Standby(true);
        return untilEmpty && await table.GetLagAsync(stoppingToken).ConfigureAwait(false) is null;
    }

    /// <summary>Uses a new connection, because cancelling a command can break the connection that ran it.</summary>
    private async Task ReleaseLeaseAsync()
    {
        using var timeout = new CancellationTokenSource(ShutdownGracePeriod);
        try
        {
            await using DbConnection connection = await database.OpenConnectionAsync(timeout.Token).ConfigureAwait(false);
            SqlDialect dialect = await SqlDialect.DetectAsync(connection, timeout.Token).ConfigureAwait(false);
            using var lease = new RelayLease(connection, dialect, _holder, _leaseDuration);
            await lease.ReleaseAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException || IsDatabaseFailure(exception))
        {
            _log.LeaseNotReleased(exception.Message);
        }
    }

    /// <summary>Returns true if a drain is complete, and false if the lease is lost.</summary>
    private async Task<bool> RelayAsync(
        OutboxTable table,
        RelayLease lease,
        bool untilEmpty,
        CancellationToken stoppingToken,
        CancellationToken abort
    )
    {
        var sender = new RowSender(client, () => lease.TryKeepAsync(abort));
        long measureAt = 0;
        while (await lease.TryKeepAsync(abort).ConfigureAwait(false))
        {
            long now = Environment.TickCount64;
            if (now >= measureAt)
            {
                _log.Lag(table.Database, await table.GetLagAsync(stoppingToken).ConfigureAwait(false) ?? TimeSpan.Zero);
                measureAt = now + (long)RetryDelay.TotalMilliseconds;
            }

            foreach (string queue in _heldUntil.Where(held => held.Value <= now).Select(held => held.Key).ToArray())
                _heldUntil.Remove(queue);
            IReadOnlyList<OutboxRow> rows = await table.ReadAsync(_heldUntil.Keys, stoppingToken).ConfigureAwait(false);
            if (rows.Count == 0 && _heldUntil.Count == 0 && untilEmpty)
                return true;
            bool isHealthy = await SendWhileRenewingAsync(sender, lease, rows, stoppingToken, abort).ConfigureAwait(false);
            await table.DeleteAsync([.. rows.Where(row => row.IsEnqueued)]).ConfigureAwait(false);
            foreach (OutboxRow row in rows.Where(row => row.RejectionReason is not null))
            {
                // The cluster may accept the row from a relay that has taken over, and then it must not be recorded as failed.
                if (!await lease.TryKeepAsync(abort).ConfigureAwait(false))
                    return false;
                await table.MoveToFailedAsync(row).ConfigureAwait(false);
                _log.RowRejected(table.Database, row);
            }

            _log.Recovered(Database);
            if (!isHealthy || !table.HasMore)
                await Task.Delay(isHealthy ? PollInterval : RetryDelay, stoppingToken).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>
    /// Calls <see cref="SendAsync"/> and renews the lease while the cluster is slow to respond. If the lease cannot be renewed,
    /// the requests are cancelled, so that the client does not retry them.
    /// </summary>
    private async Task<bool> SendWhileRenewingAsync(
        RowSender sender,
        RelayLease lease,
        IReadOnlyList<OutboxRow> rows,
        CancellationToken stoppingToken,
        CancellationToken abort
    )
    {
        using var requests = CancellationTokenSource.CreateLinkedTokenSource(abort);
        Task<bool> sending = SendAsync(sender, rows, stoppingToken, requests.Token);
        try
        {
            do
            {
                if (
                    await Task.WhenAny(sending, Task.Delay(RelayLease.RenewalInterval, requests.Token)).ConfigureAwait(false)
                    == sending
                )
                    return await sending.ConfigureAwait(false);
            } while (await lease.TryKeepAsync(abort).ConfigureAwait(false));
            return true;
        }
        finally
        {
            // The sender shares the connection, so it must finish before the caller continues.
            await requests.CancelAsync().ConfigureAwait(false);
            await Task.WhenAny(sending).ConfigureAwait(false);
        }
    }

    /// <summary>Sends the rows, grouped by queue. Returns false if the cluster is unavailable.</summary>
    private async Task<bool> SendAsync(
        RowSender sender,
        IReadOnlyList<OutboxRow> rows,
        CancellationToken stoppingToken,
        CancellationToken abort
    )
    {
        using var round = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        round.CancelAfter(MaxRoundDuration);
        IEnumerable<OutboxRow[]> queues = rows.Where(row => row.RejectionReason is null)
            .GroupBy(row => row.Queue, StringComparer.Ordinal)
            .Select(queue => queue.ToArray());
        foreach (OutboxRow[][] chunk in queues.Chunk(MaxConcurrentQueues))
        {
            RaftQueueException?[] failures = await Task.WhenAll(
                    chunk.Select(queue => sender.TrySendAsync(queue, round.Token, abort))
                )
                .ConfigureAwait(false);
            foreach ((OutboxRow[] queue, RaftQueueException? failure) in chunk.Zip(failures))
            {
                string name = $"Queue {queue[0].Queue}";
                if (failure is null)
                    _log.Recovered(name);
                else if (failure.Status is 403 or 429)
                {
                    _log.Failed(name, failure.Message);
                    _heldUntil[queue[0].Queue] = Environment.TickCount64 + (long)RetryDelay.TotalMilliseconds;
                }
                else
                {
                    _log.Failed(Cluster, failure.Message);
                    return false;
                }
            }

            _log.Recovered(Cluster);
            if (round.IsCancellationRequested)
                return true;
        }

        return true;
    }
}
