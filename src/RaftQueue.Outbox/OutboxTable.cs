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
    /// <summary>The longest list of rows in a statement. For a much longer one, a database may scan the table.</summary>
    public const int MaxStatementRows = 500;

    // Each queue needs its own request, so a read grows with the number of queues, which keeps those requests worth their cost.
    private const int MinRows = 500;
    private const int RowsPerQueue = 50;
    private const int MaxRows = 5000;
    private const int MaxChars = 2 << 20; // at most 6 MiB of UTF-8; the request limit is 8 MiB
    private const string Columns = "id, concat(job_key), queue, job, hold, error";

    private int _rowLimit = MinRows;

    public string Database => connection.Database;

    /// <summary>Whether the last read may have left rows unread.</summary>
    public bool HasMore { get; private set; }

    /// <summary>Returns the age of the oldest row, or null if the outbox is empty.</summary>
    public async Task<TimeSpan?> GetLagAsync(CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand(
            $"select {dialect.RowAgeSeconds} from {dialect.Outbox} order by id limit 1"
        );
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is { } seconds
            ? TimeSpan.FromSeconds(Convert.ToDouble(seconds, CultureInfo.InvariantCulture))
            : null;
    }

    public async Task<bool> HasUnheldRowsAsync(CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand(
            $"select id from {dialect.OutboxByHold} where hold is null order by {dialect.HoldOrder} limit 1"
        );
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is not null;
    }

    /// <summary>Returns the first row of the next hold in the order of their keys, or null after the last hold.</summary>
    public async Task<OutboxRow?> FindFirstHeldAsync(string afterHold, CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand(
            $"select {Columns} from {dialect.OutboxByHold} where hold > @hold order by hold, id limit 1"
        );
        command.AddParameter("@hold", afterHold);
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        return await reader.ReadAsync(cancellationToken).ConfigureAwait(false) ? ToRow(reader, reader.GetString(3)) : null;
    }

    /// <summary>Reads the oldest rows that are not held, at most as many bytes as fit in one request.</summary>
    /// <param name="excludedQueues">Queues to skip because they currently accept no jobs.</param>
    public async Task<IReadOnlyList<OutboxRow>> ReadAsync(
        IReadOnlyCollection<string> excludedQueues,
        CancellationToken cancellationToken
    )
    {
        List<OutboxRow> rows = await ReadOldestAsync(excludedQueues, cancellationToken).ConfigureAwait(false);
        long[] withoutKey = [.. rows.Where(row => row.JobKey == "").Select(row => row.Id)];
        if (withoutKey.Length == 0)
            return rows;

        // MySQL 5.7 cannot generate a key on insert. It must be stored before the row is first sent.
        foreach (long[] ids in withoutKey.Chunk(MaxStatementRows))
        {
            await using DbCommand command = connection.CreateCommand(
                $"update {dialect.Outbox} set job_key = uuid() where id in ({string.Join(',', ids)}) and job_key is null"
            );
            await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        }

        rows = await ReadOldestAsync(excludedQueues, cancellationToken).ConfigureAwait(false);
        OutboxRow[] withKey = [.. rows.TakeWhile(row => row.JobKey != "")];
        HasMore |= withKey.Length < rows.Count;
        return withKey;
    }

    private static OutboxRow ToRow(DbDataReader reader, string job) =>
        new(reader.GetInt64(0), reader.IsDBNull(1) ? "" : reader.GetString(1), reader.GetString(2), job)
        {
            Stored = (reader.GetValue(4) as string, reader.GetValue(5) as string),
        };

    private async Task<List<OutboxRow>> ReadOldestAsync(
        IReadOnlyCollection<string> excludedQueues,
        CancellationToken cancellationToken
    )
    {
        await using DbCommand command = connection.CreateCommand();
        string others = excludedQueues.Count == 0 ? "" : $"and queue not in ({command.AddParameters(excludedQueues)})";
        command.CommandText =
            $"select {Columns} from {dialect.OutboxByHold} where hold is null {others} "
            + $"order by {dialect.HoldOrder} limit {_rowLimit}";
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        var rows = new List<OutboxRow>();
        int chars = 0;
        while (chars < MaxChars && await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            string job = reader.GetString(3);
            chars += job.Length;
            if (chars > MaxChars && rows.Count > 0)
                break;
            rows.Add(ToRow(reader, job));
        }

        HasMore = chars >= MaxChars || rows.Count == _rowLimit;
        // Adapt the row limit to the size of the jobs, so that reads do not keep fetching large rows that do not fit in a
        // request.
        int queues = rows.DistinctBy(row => row.Queue, StringComparer.Ordinal).Count();
        int wanted = Math.Clamp(RowsPerQueue * queues, MinRows, MaxRows);
        _rowLimit = chars >= MaxChars ? rows.Count : Math.Min(wanted, _rowLimit * 2);
        return rows;
    }

    public async Task DeleteAsync(IReadOnlyCollection<OutboxRow> rows, CancellationToken cancellationToken)
    {
        foreach (OutboxRow[] some in rows.Chunk(MaxStatementRows))
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = $"delete from {dialect.Outbox} where {Matching(some, command)}";
            await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Moves a row to the table of failed jobs, together with its <see cref="OutboxRow.Conflict"/>. If the row was copied back
    /// from that table, its earlier record stays.
    /// </summary>
    public async Task MoveToFailedAsync(OutboxRow row)
    {
        await using DbCommand command = connection.CreateCommand();
        string condition = Matching([row], command);
        command.AddParameter("@reason", row.Conflict!);
        command.CommandText = $"""
            begin;
            {dialect.InsertIfAbsent} into {dialect.Failed} (job_key, queue, job, created_at, reason)
              select job_key, queue, job, created_at, @reason from {dialect.Outbox} where {condition} {dialect.OnConflict};
            delete from {dialect.Outbox} where {condition};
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
    public static string Matching(IReadOnlyCollection<OutboxRow> rows, DbCommand command) =>
        $"id in ({string.Join(',', rows.Select(row => row.Id))}) "
        + $"and concat(job_key) in ({command.AddParameters(rows.Select(row => row.JobKey))})";
}
