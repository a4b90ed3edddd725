using System.Data.Common;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Fails if the outbox tables cannot be used, and reports degraded while a row is held or overdue. It reads only the database, so
/// every instance of an application reports the same status, whichever relay is active.
/// </summary>
internal sealed class OutboxHealthCheck(DbDataSource database, string? schema) : IHealthCheck
{
    public DbDataSource Database => database;

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        using IDisposable? untraced = TracingScope.Suppress();
        try
        {
            await using DbConnection connection = await database.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            SqlDialect dialect = await SqlDialect.DetectAsync(connection, schema, cancellationToken).ConfigureAwait(false);
            await using DbCommand tables = connection.CreateCommand(
                $"select 1 from {dialect.Failed}, {dialect.Lease} where 1 = 0"
            );
            await tables.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
            if (await new HeldRows(connection, dialect).DescribeAsync(cancellationToken).ConfigureAwait(false) is { } problem)
                return HealthCheckResult.Degraded(problem);
            TimeSpan? lag = await new OutboxTable(connection, dialect).GetLagAsync(cancellationToken).ConfigureAwait(false);
            return lag >= RelayLog.LagWarningThreshold
                ? HealthCheckResult.Degraded($"The oldest row in the outbox has been waiting for {lag.Value.TotalSeconds:0} s.")
                : HealthCheckResult.Healthy();
        }
        catch (Exception exception) when (RelayDatabase.IsFailure(exception))
        {
            return new HealthCheckResult(
                context.Registration.FailureStatus,
                $"The outbox cannot be used: {exception.Message}",
                exception
            );
        }
    }
}
