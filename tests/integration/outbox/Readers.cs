using System.Data.Common;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.Orders;

/// <summary>Fills the pool that the relay shares, like the requests of a busy application.</summary>
internal sealed class Readers(DbDataSource database) : BackgroundService
{
    private const int Count = 20;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(Enumerable.Range(0, Count).Select(_ => ReadAsync(stoppingToken)));

    private async Task ReadAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            try
            {
                await using DbConnection connection = await database.OpenConnectionAsync(stoppingToken);
                await using DbCommand command = connection.CreateCommand();
                command.CommandText = "select 1";
                await command.ExecuteScalarAsync(stoppingToken);
                await Task.Delay(500, stoppingToken);
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                // The request fails, because the database is down.
            }

            await Task.Delay(500, stoppingToken);
        }
    }
}
