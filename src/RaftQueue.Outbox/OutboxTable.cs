using System.Data;
using System.Data.Common;
using System.Globalization;

namespace RaftQueue.Outbox;

/// <summary>
/// A relay's access to the outbox table over one connection. No transaction is open during requests to the cluster, because the
/// cluster deduplicates a row that is sent again by its key. No transaction spans two commands either, so a suspended relay holds
/// no lock.
/// </summary>
internal sealed class OutboxTable(DbConnection connection, SqlDialect dialect)
{
    private const int MaxRows = 500;
    private const int MaxChars = 2 << 20; // at most 6 MiB of UTF-8; the request limit is 8 MiB

    private int _rowLimit = MaxRows;

    public string Database => connection.Database;

    /// <summary>Whether the last read may have left rows unread.</summary>
    public bool HasMore { get; private set; }

    /// <summary>Returns the age of the oldest row, or null if the outbox is empty.</summary>
    public async Task<TimeSpan?> GetLagAsync(CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand(
            $"select {dialect.RowAgeSeconds} from raftqueue_outbox order by id limit 1"
        );
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is { } seconds
            ? TimeSpan.FromSeconds(Convert.ToDouble(seconds, CultureInfo.InvariantCulture))
            : null;
    }

    /// <summary>Reads the oldest rows, as many as fit in one request.</summary>
    /// <param name="excludedQueues">Queues to skip because they currently accept no jobs.</param>
    public async Task<IReadOnlyList<OutboxRow>> ReadAsync(
        IReadOnlyCollection<string> excludedQueues,
        CancellationToken cancellationToken
    )
    {
        await using DbCommand command = connection.CreateCommand();
        string others = excludedQueues.Count == 0 ? "" : $"where queue not in ({command.AddParameters(excludedQueues)})";
        command.CommandText =
            $"select id, concat(job_key), queue, job from raftqueue_outbox {others} order by id limit {_rowLimit}";
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        var rows = new List<OutboxRow>();
        int chars = 0;
        while (chars < MaxChars && await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            string job = reader.GetString(3);
            chars += job.Length;
            if (chars > MaxChars && rows.Count > 0)
                break;
            rows.Add(new OutboxRow(reader.GetInt64(0), reader.GetString(1), reader.GetString(2), job));
        }

        HasMore = chars >= MaxChars || rows.Count == _rowLimit;
        // Adapt the row limit to the size of the jobs, so that reads do not keep fetching large rows that do not fit in a
        // request.
        _rowLimit = chars >= MaxChars ? rows.Count : Math.Min(MaxRows, _rowLimit * 2);
        return rows;
    }

    public async Task DeleteAsync(IReadOnlyCollection<OutboxRow> rows)
    {
        if (rows.Count == 0)
            return;
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = $"delete from raftqueue_outbox where {Matching(rows, command)}";
        await command.ExecuteNonQueryAsync().ConfigureAwait(false);
    }

    /// <summary>Moves a row to the table of failed jobs, together with its <see cref="OutboxRow.RejectionReason"/>.</summary>
    public async Task MoveToFailedAsync(OutboxRow row)
    {
        await using DbCommand command = connection.CreateCommand();
        string condition = Matching([row], command);
        command.AddParameter("@reason", row.RejectionReason!);
        command.CommandText = $"""
            begin;
            insert into raftqueue_outbox_failed (job_key, queue, job, created_at, reason)
              select job_key, queue, job, created_at, @reason from raftqueue_outbox where {condition};
            delete from raftqueue_outbox where {condition};
            commit
            """;
        try
        {
            await command.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
        catch (DbException) when (connection.State == ConnectionState.Open)
        {
            // The driver did not begin this transaction, so it may return the connection to its pool without ending it.
            await using DbCommand rollback = connection.CreateCommand("rollback");
            await rollback.ExecuteNonQueryAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Returns a condition that selects the rows. It lists exact ids, because a range scan makes MariaDB wait for transactions
    /// that have just written to the range. It also compares keys, because a truncation or a failover can assign an id again.
    /// </summary>
    private static string Matching(IReadOnlyCollection<OutboxRow> rows, DbCommand command) =>
        $"id in ({string.Join(',', rows.Select(row => row.Id))}) "
        + $"and concat(job_key) in ({command.AddParameters(rows.Select(row => row.JobKey))})";
}
