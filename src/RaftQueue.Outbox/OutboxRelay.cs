using System.Data.Common;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Forwards the jobs in an outbox to the cluster in row order, and then deletes the rows. Each committed row becomes exactly one
/// job, even if any process crashes along the way. If several relays run for one outbox, one is active and another takes over
/// when it stops.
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
    /// The maximum time that the relay spends sending rows to the cluster between two database calls. Because a live relay is
    /// never idle for longer, the database can use a short idle timeout to detect a dead relay and release its lock.
    /// </summary>
    private static readonly TimeSpan MaxRoundDuration = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a stopping relay waits for responses to its requests, so that it can delete the rows whose jobs were enqueued.
    /// </summary>
    private static readonly TimeSpan ShutdownGracePeriod = TimeSpan.FromSeconds(5);

    private readonly RowSender _sender = new(client);
    private readonly RelayLog _log = new(logger);
    private readonly Dictionary<string, long> _heldUntil = new(StringComparer.Ordinal);

    /// <summary>
    /// Runs until <paramref name="stoppingToken"/> is cancelled, retrying while the database or the cluster is unavailable.
    /// </summary>
    public Task RunAsync(CancellationToken stoppingToken) => RunAsync(untilEmpty: false, stoppingToken);

    /// <summary>Runs until the outbox is empty or <paramref name="stoppingToken"/> is cancelled.</summary>
    public Task DrainAsync(CancellationToken stoppingToken) => RunAsync(untilEmpty: true, stoppingToken);

    private async Task RunAsync(bool untilEmpty, CancellationToken stoppingToken)
    {
        using var abort = new CancellationTokenSource();
        await using CancellationTokenRegistration stopping = stoppingToken.Register(() => abort.CancelAfter(ShutdownGracePeriod));
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await using OutboxTable table = await OutboxTable.OpenAsync(database, stoppingToken).ConfigureAwait(false);
                if (await table.TryLockAsync(stoppingToken).ConfigureAwait(false))
                {
                    _log.Standby(false);
                    await RelayAsync(table, untilEmpty, stoppingToken, abort.Token).ConfigureAwait(false);
                    return;
                }

                _log.Recovered(Database);
                _log.Standby(true);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception) when (exception is DbException or IOException or SocketException or TimeoutException)
            {
                _log.Failed(Database, exception.Message);
            }

            await Task.Delay(RetryDelay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RelayAsync(OutboxTable table, bool untilEmpty, CancellationToken stoppingToken, CancellationToken abort)
    {
        long measureAt = 0;
        while (true)
        {
            long now = Environment.TickCount64;
            if (now >= measureAt)
            {
                _log.Lag(table.Database, await table.GetLagAsync(stoppingToken).ConfigureAwait(false));
                measureAt = now + (long)RetryDelay.TotalMilliseconds;
            }

            foreach (string queue in _heldUntil.Where(held => held.Value <= now).Select(held => held.Key).ToArray())
                _heldUntil.Remove(queue);
            IReadOnlyList<OutboxRow> rows = await table.ReadAsync(_heldUntil.Keys, stoppingToken).ConfigureAwait(false);
            if (rows.Count == 0 && _heldUntil.Count == 0 && untilEmpty)
                return;
            bool isHealthy = await SendAsync(rows, stoppingToken, abort).ConfigureAwait(false);
            await table.DeleteAsync(rows.Where(row => row.IsEnqueued)).ConfigureAwait(false);
            foreach (OutboxRow row in rows.Where(row => row.RejectionReason is not null))
            {
                await table.MoveToFailedAsync(row).ConfigureAwait(false);
                _log.RowRejected(table.Database, row);
            }

            _log.Recovered(Database);
            if (!isHealthy || !table.HasMore)
                await Task.Delay(isHealthy ? PollInterval : RetryDelay, stoppingToken).ConfigureAwait(false);
        }
    }

    /// <summary>Sends the rows, grouped by queue. Returns false if the cluster is unavailable.</summary>
    private async Task<bool> SendAsync(IReadOnlyList<OutboxRow> rows, CancellationToken stoppingToken, CancellationToken abort)
    {
        using var round = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        round.CancelAfter(MaxRoundDuration);
        IEnumerable<OutboxRow[]> queues = rows.Where(row => row.RejectionReason is null)
            .GroupBy(row => row.Queue, StringComparer.Ordinal)
            .Select(queue => queue.ToArray());
        foreach (OutboxRow[][] chunk in queues.Chunk(MaxConcurrentQueues))
        {
            RaftQueueException?[] failures = await Task.WhenAll(
                    chunk.Select(queue => _sender.TrySendAsync(queue, round.Token, abort))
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
