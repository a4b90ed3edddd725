using System.Data;
using System.Data.Common;
using System.Net.Sockets;

namespace RaftQueue.Outbox;

/// <summary>
/// Gives a relay connections to a writable server. After a failover, a pool keeps its connections to the former primary for as
/// long as that server responds, wherever the database's name leads, so such connections are removed from the pool.
/// </summary>
internal sealed class RelayDatabase(DbDataSource source, string? schema)
{
    public static bool IsFailure(Exception exception) =>
        exception is DbException or IOException or SocketException or TimeoutException;

    /// <summary>Includes the innermost cause, because drivers wrap it in messages such as "Failed to connect".</summary>
    public static string Describe(Exception failure) =>
        failure.GetBaseException().Message is var cause && failure.Message.Contains(cause, StringComparison.Ordinal)
            ? failure.Message
            : $"{failure.Message} ({cause})";

    /// <summary>Runs the work on one connection. A failure that a retry may overcome satisfies <see cref="IsFailure"/>.</summary>
    public async Task<T> UseAsync<T>(Func<DbConnection, SqlDialect, Task<T>> work, CancellationToken cancellationToken)
    {
        await using DbConnection connection = await OpenAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            SqlDialect dialect = await SqlDialect.DetectAsync(connection, schema, cancellationToken).ConfigureAwait(false);
            await LeaveIfReadOnlyAsync(connection, dialect, cancellationToken).ConfigureAwait(false);
            return await work(connection, dialect).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (connection.State != ConnectionState.Open && !IsCancellation(exception, cancellationToken))
        {
            ClearMySqlPool(connection);
            if (IsFailure(exception))
                throw;
            // A driver that has noticed the loss in the background treats the next command as a programming error.
            throw new IOException("The connection was lost.", exception);
        }
    }

    /// <summary>
    /// Ends the session and throws if the server is read-only. ADO.NET cannot discard a pooled connection, so the server is asked
    /// to end it, which also removes it from a pooler such as PgBouncer.
    /// </summary>
    public static async Task LeaveIfReadOnlyAsync(
        DbConnection connection,
        SqlDialect dialect,
        CancellationToken cancellationToken
    )
    {
        // This locks nothing, but a proxy that sends queries to replicas sends this one where the writes go.
        await using DbCommand command = connection.CreateCommand(
            $"select case when {dialect.IsReadOnly} then 'yes' end for update"
        );
        if (await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is not string)
            return;
        DbException? failure = null;
        try
        {
            command.CommandText = dialect.EndSession;
            await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (DbException exception)
        {
            // With these codes, PostgreSQL and MySQL report that the statement has ended its own session.
            failure = exception.SqlState is "57P01" or "70100" ? null : exception;
        }

        ClearMySqlPool(connection);
        throw new IOException("The server is read-only, so the relay reconnects until it reaches the primary.", failure);
    }

    private static bool IsCancellation(Exception exception, CancellationToken cancellationToken) =>
        exception is OperationCanceledException && cancellationToken.IsCancellationRequested;

    /// <summary>
    /// When a server ends a session or stops responding, Npgsql clears its pool. MySqlConnector does not, so the relay would try
    /// the application's stale connections one by one. This package references no driver, and trimming keeps a method that is
    /// named by constants.
    /// </summary>
    private static void ClearMySqlPool(DbConnection connection)
    {
        var type = Type.GetType("MySqlConnector.MySqlConnection, MySqlConnector");
        if (type == connection.GetType())
            type.GetMethod("ClearPool")!.Invoke(null, [connection]);
    }

    /// <summary>
    /// Connecting can run the application's code, such as a request for an access token, which may throw anything.
    /// </summary>
    private async Task<DbConnection> OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (!IsFailure(exception)
                && exception is not (ObjectDisposedException or ArgumentException)
                && !IsCancellation(exception, cancellationToken)
            )
        {
            throw new IOException(exception.Message, exception);
        }
    }
}
