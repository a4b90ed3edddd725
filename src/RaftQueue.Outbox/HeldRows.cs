using System.Data.Common;

namespace RaftQueue.Outbox;

/// <summary>
/// The rows that the cluster rejected, and the later rows of their groups. They stay in the outbox, marked in the <c>hold</c>
/// column, so that polls skip them by an index and the next relay knows them. A row may be sent only if no earlier row of its
/// group is held.
/// </summary>
/// <remarks>
/// Moving a rejected row away would leave a gap in its group. In exchange, every insert also updates that index.
/// </remarks>
internal sealed class HeldRows(DbConnection connection, SqlDialect dialect)
{
    private const int MaxReleasedRows = 500;

    /// <summary>Describes one held row for an operator, or returns null if there is none.</summary>
    public async Task<string?> DescribeAsync(CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand(
            $"select id, queue, error from {dialect.OutboxByHold} where hold > '' order by hold, id limit 1"
        );
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        if (!await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
            return null;
        string row = $"Outbox row {reader.GetInt64(0)} of queue {reader.GetString(1)}";
        return reader.GetValue(2) is string error
            ? $"{row} was rejected, and stays in the outbox until it is corrected or deleted: {error}"
            : $"{row} was held behind a rejected row, and has not been released yet.";
    }

    /// <summary>Returns the id of the first held row of each group that has one, by <see cref="OutboxRow.GroupKey"/>.</summary>
    public async Task<Dictionary<string, long>> FindFirstIdsAsync(
        IReadOnlyCollection<OutboxRow> rows,
        CancellationToken cancellationToken
    )
    {
        var firstIds = new Dictionary<string, long>(StringComparer.Ordinal);
        if (rows.Count == 0 || await DescribeAsync(cancellationToken).ConfigureAwait(false) is null)
            return firstIds;
        IEnumerable<string> groups = rows.Select(row => row.GroupKey).Distinct(StringComparer.Ordinal);
        foreach (string[] some in groups.Chunk(OutboxTable.MaxStatementRows))
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = dialect.SelectFirstHeldIds(command.AddParameters(some));
            await using DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
            while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
                firstIds[reader.GetString(0)] = reader.GetInt64(1);
        }

        return firstIds;
    }

    /// <summary>Stores the rows' <see cref="OutboxRow.Hold"/> and <see cref="OutboxRow.RejectionReason"/> atomically.</summary>
    public async Task HoldAsync(IReadOnlyCollection<OutboxRow> rows, RelayLease lease, CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText =
            $"update {dialect.Outbox} set hold = {Cases(row => row.Hold)}, error = {Cases(row => row.RejectionReason)} "
            + $"where {OutboxTable.Matching(rows, command)} and {lease.IsOurs(command)}";
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);

        string Cases(Func<OutboxRow, string?> valueOf) =>
            "case id "
            + string.Concat(
                rows.Select(row => $"when {row.Id} then {(valueOf(row) is { } value ? command.AddParameters([value]) : "null")} ")
            )
            + "end";
    }

    /// <summary>
    /// Returns the first rows of a group to the polls. The others stay held, which keeps the statement short for any backlog.
    /// </summary>
    /// <returns>Whether rows of the group may still be held.</returns>
    public async Task<bool> ReleaseAsync(string hold, RelayLease lease, CancellationToken cancellationToken)
    {
        var ids = new List<long>();
        await using DbCommand command = connection.CreateCommand();
        command.AddParameter("@hold", hold);
        // With an equality, PostgreSQL may scan the primary key, past the held rows of all other groups.
        command.CommandText =
            $"select id from {dialect.OutboxByHold} where hold between @hold and @hold "
            + $"order by hold, id limit {MaxReleasedRows}";
        await using (DbDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false))
        {
            while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
                ids.Add(reader.GetInt64(0));
        }

        if (ids.Count == 0)
            return false;
        // If a former relay released rows between the active relay's poll and its FindFirstIdsAsync, they would be overtaken.
        command.CommandText =
            $"update {dialect.Outbox} set hold = null, error = null where id in ({string.Join(',', ids)}) "
            + $"and {lease.IsOurs(command)}";
        return await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false) == MaxReleasedRows;
    }
}
