using System.Data.Common;
using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace RaftQueue.Outbox;

/// <summary>
/// The lease that makes one relay the active one. It is the single row of <c>raftqueue_outbox_lease</c>, and it expires by the
/// database's clock. Relays can still overlap for one request per queue, which the cluster deduplicates.
/// </summary>
/// <remarks>
/// An advisory lock would end as soon as a relay is killed, but behind a pooler in transaction mode, it would stay with a server
/// connection that the relay no longer uses.
/// </remarks>
/// <param name="holder">Identifies the relay. It must differ between any two relays.</param>
internal sealed class RelayLease(DbConnection connection, SqlDialect dialect, string holder, LeaseDuration duration) : IDisposable
{
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(2);

    private const string OurRow = "id = 1 and holder = @holder";

    /// <summary>Serializes the use of the connection, because the lease is checked for several queues concurrently.</summary>
    private readonly SemaphoreSlim _gate = new(1);
    private long _renewedAt;
    private long _checks;
    private bool _isKept;
    private ExceptionDispatchInfo? _failure;

    private string Expiry => $"{dialect.Now} + interval '{duration.Seconds}' second";

    public void Dispose() => _gate.Dispose();

    /// <summary>
    /// Acquires the lease unless another relay holds it. Rows that were read before this call must be discarded, because another
    /// relay may have handled them.
    /// </summary>
    public async Task<bool> TryAcquireAsync(CancellationToken cancellationToken)
    {
        _renewedAt = Stopwatch.GetTimestamp();
        string takeOver =
            $"update {dialect.Lease} set holder = @holder, expires_at = {Expiry} "
            + $"where id = 1 and (holder = @holder or expires_at <= {dialect.Now})";
        // The schema does not insert the row, because schema dumps and test cleanups would omit or delete it.
        string create =
            $"{dialect.InsertIfAbsent} into {dialect.Lease} (id, holder, expires_at) "
            + $"values (1, @holder, {Expiry}) {dialect.OnConflict}";
        return await TryWriteAsync(takeOver, cancellationToken).ConfigureAwait(false)
            || await TryWriteAsync(create, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns whether no other relay has acquired the lease since this one did, and renews the lease if that is due. The
    /// answer comes from a query that begins after the call, because the local clock does not advance while the machine is
    /// suspended. Concurrent callers share such a query. Thread-safe.
    /// </summary>
    public async Task<bool> TryKeepAsync(CancellationToken cancellationToken)
    {
        long earlierChecks = Volatile.Read(ref _checks);
        await _gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // The concurrent callers of a failed check would otherwise report a closed connection instead of the cause.
            _failure?.Throw();
            if (_checks == earlierChecks)
            {
                Interlocked.Increment(ref _checks);
                _isKept = false; // If the query fails, the callers that share it must not see an earlier result.
                _isKept = await CheckAsync(cancellationToken).ConfigureAwait(false);
            }

            return _isKept;
        }
        catch (Exception exception)
        {
            _failure ??= ExceptionDispatchInfo.Capture(exception);
            throw;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Returns a condition for a statement that must have no effect once another relay has acquired the lease.</summary>
    public string IsOurs(DbCommand command)
    {
        command.AddParameter("@holder", holder);
        return $"exists (select 1 from {dialect.Lease} where {OurRow})";
    }

    /// <summary>Expires the lease if this relay holds it, so that another relay can take over immediately.</summary>
    public Task<bool> ReleaseAsync(CancellationToken cancellationToken) =>
        TryWriteAsync($"update {dialect.Lease} set expires_at = {dialect.Now} where {OurRow}", cancellationToken);

    private async Task<bool> CheckAsync(CancellationToken cancellationToken)
    {
        if (Stopwatch.GetElapsedTime(_renewedAt) < RenewalInterval)
        {
            await using DbCommand command = Command($"select 1 from {dialect.Lease} where {OurRow}");
            return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is not null;
        }

        long previous = _renewedAt;
        _renewedAt = Stopwatch.GetTimestamp();
        await RelayDatabase.LeaveIfReadOnlyAsync(connection, dialect, cancellationToken).ConfigureAwait(false);
        string renew = $"update {dialect.Lease} set expires_at = {Expiry} where {OurRow}";
        bool isKept = await TryWriteAsync(renew, cancellationToken).ConfigureAwait(false);
        duration.Observe(Stopwatch.GetElapsedTime(previous), Environment.TickCount64);
        return isKept;
    }

    private async Task<bool> TryWriteAsync(string text, CancellationToken cancellationToken)
    {
        await using DbCommand command = Command(text);
        return await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false) == 1;
    }

    private DbCommand Command(string text)
    {
        DbCommand command = connection.CreateCommand(text);
        command.AddParameter("@holder", holder);
        return command;
    }
}
