using System.Data.Common;
using System.Globalization;

namespace RaftQueue.Outbox;

/// <summary>
/// A relay's access to the outbox table over one connection. No transaction is open during requests to the cluster, because the
/// cluster deduplicates a row that is sent again by its key.
/// </summary>
internal sealed class OutboxTable : IAsyncDisposable
{
    private const int MaxRows = 500;
    private const int MaxChars = 2 << 20; // at most 6 MiB of UTF-8; the request limit is 8 MiB

    /// <summary>
    /// The SQL that acquires the relay lock. The lock only keeps other relays from duplicating work; correctness does not depend
    /// on it. The server releases it after two idle minutes, for example if the relay's machine has failed.
    /// </summary>
    private const string LockPostgreSql = """
        select set_config(name, '120000', false) from pg_settings where name = 'idle_session_timeout';
        select pg_try_advisory_lock(1917024353, 'raftqueue_outbox'::regclass::oid::int)::int
        """;

    private const string LockMySql =
        "set wait_timeout = 120, time_zone = '+00:00'; select get_lock(concat('raftqueue_outbox ', "
        + "left(sha2(database(), 256), 40)), 0)";

    private readonly DbConnection _connection;
    private int _rowLimit = MaxRows;

    private OutboxTable(DbConnection connection) => _connection = connection;

    public string Database => _connection.Database;

    /// <summary>Whether the last read may have left rows unread.</summary>
    public bool HasMore { get; private set; }

    public static async Task<OutboxTable> OpenAsync(DbDataSource database, CancellationToken cancellationToken) =>
        new(await database.OpenConnectionAsync(cancellationToken).ConfigureAwait(false));

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>Acquires the relay lock for the lifetime of the connection. Returns false if another relay holds it.</summary>
    public async Task<bool> TryLockAsync(CancellationToken cancellationToken)
    {
        await using DbCommand version = Command("select version()");
        bool isPostgreSql = ((string)(await version.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false))!).StartsWith(
            "PostgreSQL",
            StringComparison.Ordinal
        );
        await using DbCommand command = Command(isPostgreSql ? LockPostgreSql : LockMySql);
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        if (isPostgreSql)
            await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
        return await reader.ReadAsync(cancellationToken).ConfigureAwait(false)
            && Convert.ToInt64(reader.GetValue(0), CultureInfo.InvariantCulture) == 1;
    }

    /// <summary>Returns the age of the oldest row, or zero if the outbox is empty.</summary>
    public async Task<TimeSpan> GetLagAsync(CancellationToken cancellationToken)
    {
        await using DbCommand command = Command(
            "select current_timestamp(6), created_at from raftqueue_outbox order by id limit 1"
        );
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        return await reader.ReadAsync(cancellationToken).ConfigureAwait(false)
            ? reader.GetDateTime(0) - reader.GetDateTime(1)
            : TimeSpan.Zero;
    }

    /// <summary>Reads the oldest rows, as many as fit in one request.</summary>
    /// <param name="excludedQueues">Queues to skip because they currently accept no jobs.</param>
    public async Task<IReadOnlyList<OutboxRow>> ReadAsync(
        IReadOnlyCollection<string> excludedQueues,
        CancellationToken cancellationToken
    )
    {
        await using DbCommand command = Command("");
        foreach ((int i, string queue) in excludedQueues.Index())
            command.AddParameter($"@q{i}", queue);
        string others =
            excludedQueues.Count == 0
                ? ""
                : $"where queue not in ({string.Join(',', excludedQueues.Select((_, i) => $"@q{i}"))})";
        command.CommandText = $"select id, job_key, queue, job from raftqueue_outbox {others} order by id limit {_rowLimit}";
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        var rows = new List<OutboxRow>();
        int chars = 0;
        while (chars < MaxChars && await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            string job = reader.GetString(3);
            chars += job.Length;
            if (chars > MaxChars && rows.Count > 0)
                break;
            rows.Add(new OutboxRow(reader.GetInt64(0), reader.GetValue(1).ToString()!, reader.GetString(2), job));
        }

        HasMore = chars >= MaxChars || rows.Count == _rowLimit;
        // Adapt the row limit to the size of the jobs, so that reads do not keep fetching large rows that do not fit in a
        // request.
        _rowLimit = chars >= MaxChars ? rows.Count : Math.Min(MaxRows, _rowLimit * 2);
        return rows;
    }

    /// <summary>
    /// Deletes rows by their exact ids, because a range scan makes MariaDB wait for transactions that have just written to the
    /// range.
    /// </summary>
    public async Task DeleteAsync(IEnumerable<OutboxRow> rows)
    {
        string ids = string.Join(',', rows.Select(row => row.Id));
        if (ids.Length == 0)
            return;
        await using DbCommand command = Command($"delete from raftqueue_outbox where id in ({ids})");
        await command.ExecuteNonQueryAsync().ConfigureAwait(false);
    }

    /// <summary>Moves a row to the table of failed jobs, together with its <see cref="OutboxRow.RejectionReason"/>.</summary>
    public async Task MoveToFailedAsync(OutboxRow row)
    {
        await using DbTransaction transaction = await _connection.BeginTransactionAsync().ConfigureAwait(false);
        await using DbCommand command = Command(
            "insert into raftqueue_outbox_failed (job_key, queue, job, created_at, reason) "
                + $"select job_key, queue, job, created_at, @reason from raftqueue_outbox where id = {row.Id};\n"
                + $"delete from raftqueue_outbox where id = {row.Id}"
        );
        command.Transaction = transaction;
        command.AddParameter("@reason", row.RejectionReason!);
        await command.ExecuteNonQueryAsync().ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
    }

    private DbCommand Command(string text)
    {
        DbCommand command = _connection.CreateCommand();
        command.CommandText = text;
        return command;
    }
}
