using System.Data.Common;

namespace RaftQueue.Outbox;

/// <summary>
/// The SQL that differs between databases. A connection pooler can run each statement in a different session, so no statement
/// may leave state in the session or depend on its settings, such as the time zone.
/// </summary>
/// <param name="Now">An expression for the database's current time, of the same type as the lease's expiry.</param>
/// <param name="RowAgeSeconds">An expression for the age of an outbox row.</param>
/// <param name="InsertIfAbsent">The keywords that begin an insert which skips a row whose key exists.</param>
/// <param name="OnConflict">The clause that ends such an insert.</param>
/// <param name="Quote">The character that encloses an identifier.</param>
internal sealed record SqlDialect(string Now, string RowAgeSeconds, string InsertIfAbsent, string OnConflict, string Quote)
{
    public static readonly SqlDialect PostgreSql = new(
        Now: "now()",
        RowAgeSeconds: "extract(epoch from now() - created_at)",
        InsertIfAbsent: "insert",
        OnConflict: "on conflict do nothing",
        Quote: "\""
    );

    public static readonly SqlDialect MySql = new(
        Now: "utc_timestamp(6)",
        RowAgeSeconds: "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) / 1000000 - unix_timestamp(created_at)",
        InsertIfAbsent: "insert ignore",
        OnConflict: "",
        Quote: "`"
    );

    /// <summary>The schema that contains the tables, or null for the connection's default.</summary>
    public string? Schema { get; init; }

    public string Outbox => Qualified("raftqueue_outbox");

    public string Failed => Qualified("raftqueue_outbox_failed");

    public string Lease => Qualified("raftqueue_outbox_lease");

    /// <summary>The outbox in a query on the <c>hold</c> column. MySQL could otherwise scan the primary key.</summary>
    public string OutboxByHold => IsMySql ? $"{Outbox} force index (raftqueue_outbox_hold)" : Outbox;

    /// <summary>The order in which the <c>hold</c> index yields rows that have the same hold, without a sort.</summary>
    public string HoldOrder => IsMySql ? "id" : "hold, id";

    /// <summary>
    /// A condition that holds on a replica, also for a MySQL user who may write there. Aurora sets InnoDB's flag.
    /// </summary>
    public string IsReadOnly => IsMySql ? "@@read_only or @@innodb_read_only" : "current_setting('transaction_read_only') = 'on'";

    /// <summary>A statement that ends its own session, which needs no privilege.</summary>
    public string EndSession => IsMySql ? "kill connection_id()" : "select pg_terminate_backend(pg_backend_pid())";

    private bool IsMySql => Quote == MySql.Quote;

    public static async Task<SqlDialect> DetectAsync(DbConnection connection, string? schema, CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand();
        return await DetectAsync(command, schema, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Detects the dialect with a command of the caller, which may belong to a transaction.</summary>
    public static async Task<SqlDialect> DetectAsync(DbCommand command, string? schema, CancellationToken cancellationToken)
    {
        command.CommandText = "select version()";
        var version = (string)(await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false))!;
        return (version.StartsWith("PostgreSQL", StringComparison.Ordinal) ? PostgreSql : MySql) with { Schema = schema };
    }

    /// <summary>Returns a query for each of the holds that exists and its lowest id, with one index seek for each.</summary>
    public string SelectFirstHeldIds(string holds) =>
        IsMySql
            ? string.Join(
                " union all ",
                holds.Split(',').Select(hold => $"(select hold, id from {OutboxByHold} where hold = {hold} order by id limit 1)")
            )
            : $"select first.* from unnest(array[{holds}]) wanted (name), "
                + $"lateral (select hold, id from {Outbox} where hold >= name order by hold, id limit 1) first where hold = name";

    private string Qualified(string table) =>
        Schema is null ? table : $"{Quote}{Schema.Replace(Quote, Quote + Quote, StringComparison.Ordinal)}{Quote}.{table}";
}
