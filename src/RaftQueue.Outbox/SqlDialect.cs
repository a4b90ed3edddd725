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
internal sealed record SqlDialect(string Now, string RowAgeSeconds, string InsertIfAbsent, string OnConflict)
{
    private static readonly SqlDialect PostgreSql = new(
        Now: "now()",
        RowAgeSeconds: "extract(epoch from now() - created_at)",
        InsertIfAbsent: "insert",
        OnConflict: "on conflict do nothing"
    );

    private static readonly SqlDialect MySql = new(
        Now: "utc_timestamp(6)",
        RowAgeSeconds: "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) / 1000000 - unix_timestamp(created_at)",
        InsertIfAbsent: "insert ignore",
        OnConflict: ""
    );

    public static async Task<SqlDialect> DetectAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        await using DbCommand command = connection.CreateCommand("select version()");
        var version = (string)(await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false))!;
        return version.StartsWith("PostgreSQL", StringComparison.Ordinal) ? PostgreSql : MySql;
    }
}
