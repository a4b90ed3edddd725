using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>The work of a relay while it holds the lease: rounds that read rows, send them, and store their outcomes.</summary>
internal sealed class ActiveRelay(
    RaftQueueClient client,
    OutboxTable table,
    HeldRows held,
    RelayLease lease,
    RelayLog log,
    RelayRun run
)
{
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private const int MaxConcurrentQueues = 32;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long the relay keeps starting requests before it deletes the enqueued rows and reads again.
    /// </summary>
    private static readonly TimeSpan MaxRoundDuration = TimeSpan.FromSeconds(10);

    private readonly RowSender _sender = new(client, () => lease.TryKeepAsync(run.Abort));
    private readonly RetryPass _retries = new(table);

    /// <summary>The queues that currently accept no jobs, because they are full or the token does not cover them.</summary>
    private readonly Dictionary<string, (long UntilMs, RaftQueueException Error)> _skippedQueues = new(StringComparer.Ordinal);
    private long _measureAtMs;
    private bool _hasReleased;

    /// <summary>Returns true if the run is complete, and false if the lease is lost.</summary>
    public async Task<bool> RunAsync()
    {
        while (await lease.TryKeepAsync(run.Abort).ConfigureAwait(false))
        {
            bool isFinishing = run.Finish.IsCancellationRequested;
            IReadOnlyList<OutboxRow> polled = await PollAsync().ConfigureAwait(false);
            bool isAlmostDrained = run.Drains && polled.Count == 0 && !table.HasMore && _skippedQueues.Keys.All(IsForbidden);
            bool retries = isAlmostDrained || _retries.IsDue;
            List<OutboxRow> visited = retries ? await _retries.ReadAsync(run.Stop).ConfigureAwait(false) : [];
            if (visited.Exists(row => row.HasLeftItsHold))
            {
                await ReleaseMovedAsync(visited.Where(row => row.HasLeftItsHold)).ConfigureAwait(false);
                continue;
            }

            // A first held row without an error waited for a row that is gone. It may also follow released rows that this poll
            // did not return, so it is released instead of being sent.
            _hasReleased = false;
            await ReleaseAsync(visited.Where(row => row.Stored.Error is null).Select(row => row.Stored.Hold!))
                .ConfigureAwait(false);
            OutboxRow[] rows = [.. polled.Concat(visited.Where(row => row.Stored.Error is not null)).OrderBy(row => row.Id)];
            bool isHealthy = await RelayAsync(rows).ConfigureAwait(false);
            log.Recovered(RelayLog.Database);

            if (retries && _retries.Finish(visited.FindAll(row => !IsForbidden(row.Queue))) && isAlmostDrained)
                return _skippedQueues.Count == 0 ? true : throw _skippedQueues.Values.First().Error;
            bool hasCorrections = visited.Exists(row => row.IsFinished);
            bool hasConflicts = Array.Exists(rows, row => row.Conflict is not null);
            bool hasMore = isHealthy && (table.HasMore || _hasReleased || hasCorrections || hasConflicts || isAlmostDrained);
            if (isFinishing && (!isHealthy || (!hasMore && rows.All(IsHandled))))
                return true;
            if (!hasMore)
                await Task.Delay(isHealthy ? PollInterval : RetryDelay, run.Finish)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    private bool IsForbidden(string queue) => _skippedQueues.GetValueOrDefault(queue).Error?.Status == 403;

    private bool IsHandled(OutboxRow row) => row.IsFinished || row.Hold is not null || _skippedQueues.ContainsKey(row.Queue);

    private async Task<IReadOnlyList<OutboxRow>> PollAsync()
    {
        run.Stop.ThrowIfCancellationRequested();
        long now = Environment.TickCount64;
        if (now >= _measureAtMs)
        {
            log.Lag(table.Database, await table.GetLagAsync(run.Stop).ConfigureAwait(false) ?? TimeSpan.Zero);
            _measureAtMs = now + (long)RetryDelay.TotalMilliseconds;
        }

        foreach (string queue in _skippedQueues.Where(queue => queue.Value.UntilMs <= now).Select(queue => queue.Key).ToArray())
            _skippedQueues.Remove(queue);
        return await table.ReadAsync(_skippedQueues.Keys, run.Stop).ConfigureAwait(false);
    }

    /// <summary>Sends the rows that are not held, and stores the outcomes. Returns false if the cluster fails.</summary>
    private async Task<bool> RelayAsync(OutboxRow[] rows)
    {
        Dictionary<string, long> firstHeldIds = await held.FindFirstIdsAsync(rows, run.Stop).ConfigureAwait(false);
        foreach (OutboxRow row in rows.Where(row => firstHeldIds.TryGetValue(row.GroupKey, out long id) && id < row.Id))
            row.HoldBehindEarlierRow();
        OutboxRow[] sent = [.. rows.Where(row => row.Hold is null)];
        bool isHealthy = await SendWhileRenewingAsync(sent).ConfigureAwait(false);
        await table.DeleteAsync([.. sent.Where(row => row.IsEnqueued)], run.Abort).ConfigureAwait(false);
        foreach (OutboxRow row in sent.Where(row => row.Conflict is not null))
        {
            // The cluster may accept the row from a relay that has taken over, and then it must not be recorded as failed.
            if (!await lease.TryKeepAsync(run.Abort).ConfigureAwait(false))
                return isHealthy;
            await table.MoveToFailedAsync(row).ConfigureAwait(false);
            log.RowConflicts(table.Database, row);
        }

        OutboxRow[] changed = [.. rows.Where(row => row.Hold is not null && (row.Hold, row.RejectionReason) != row.Stored)];
        // The rows are in the order of their ids, so after a crash, the next relay holds the rest behind those that were stored.
        foreach (OutboxRow[] some in changed.Chunk(OutboxTable.MaxStatementRows))
            await held.HoldAsync(some, lease, run.Abort).ConfigureAwait(false);
        foreach (OutboxRow row in changed.Where(row => row.RejectionReason is not null))
            log.RowRejected(table.Database, row);
        await ReleaseAsync(
                sent.GroupBy(row => row.GroupKey, StringComparer.Ordinal)
                    .Where(group => firstHeldIds.ContainsKey(group.Key) && group.All(row => row.IsFinished))
                    .Select(group => group.Key)
            )
            .ConfigureAwait(false);
        return isHealthy;
    }

    /// <summary>Returns whole holds to the polls, so that the next poll orders their rows within their new groups.</summary>
    private async Task ReleaseMovedAsync(IEnumerable<OutboxRow> rows)
    {
        foreach (OutboxRow row in rows)
        {
            log.RowMoved(row);
            bool hasMore = true;
            while (hasMore && await lease.TryKeepAsync(run.Abort).ConfigureAwait(false))
                hasMore = await held.ReleaseAsync(row.Stored.Hold!, lease, run.Stop).ConfigureAwait(false);
        }

        _retries.Restart();
    }

    private async Task ReleaseAsync(IEnumerable<string> holds)
    {
        foreach (string hold in holds)
        {
            if (!await lease.TryKeepAsync(run.Abort).ConfigureAwait(false))
                return;
            await held.ReleaseAsync(hold, lease, run.Stop).ConfigureAwait(false);
            _hasReleased = true;
        }
    }

    /// <summary>
    /// Calls <see cref="SendAsync"/> and renews the lease while the cluster is slow to respond. If the lease cannot be renewed,
    /// the requests are cancelled, so that the client does not retry them.
    /// </summary>
    private async Task<bool> SendWhileRenewingAsync(IReadOnlyList<OutboxRow> rows)
    {
        using var requests = CancellationTokenSource.CreateLinkedTokenSource(run.Abort);
        Task<bool> sending = SendAsync(rows, requests.Token);
        try
        {
            do
            {
                if (
                    await Task.WhenAny(sending, Task.Delay(RelayLease.RenewalInterval, requests.Token)).ConfigureAwait(false)
                    == sending
                )
                    return await sending.ConfigureAwait(false);
            } while (await lease.TryKeepAsync(run.Abort).ConfigureAwait(false));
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
    private async Task<bool> SendAsync(IReadOnlyList<OutboxRow> rows, CancellationToken abort)
    {
        using var round = CancellationTokenSource.CreateLinkedTokenSource(run.Stop);
        round.CancelAfter(MaxRoundDuration);
        IEnumerable<OutboxRow[]> queues = rows.GroupBy(row => row.Queue, StringComparer.Ordinal).Select(queue => queue.ToArray());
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
                    log.Recovered(name);
                else if (failure.Status is 403 or 429)
                {
                    log.Failed(name, failure.Message);
                    _skippedQueues[queue[0].Queue] = (Environment.TickCount64 + (long)RetryDelay.TotalMilliseconds, failure);
                }
                else if (failure.Status == 401 && run.Drains)
                    throw failure;
                else
                {
                    log.Failed(RelayLog.Cluster, failure.Message);
                    return false;
                }
            }

            log.Recovered(RelayLog.Cluster);
            if (round.IsCancellationRequested)
                return true;
        }

        return true;
    }
}
