using System.Data.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Outbox;
using RaftQueue.Testing;

namespace RaftQueue.Orders;

/// <summary>Uses the outbox as an application's test does, with a real database and the test queue.</summary>
internal static class TestQueueRelay
{
    public static async Task<bool> RunAsync(DbDataSource database)
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddRaftQueueOutbox(relay: false)
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await services.GetRequiredService<JobOutbox>().EnqueueAsync(connection, transaction, "tested", new Order(7));
        await transaction.CommitAsync();
        await new OutboxRelay(database, queue.Client, NullLogger.Instance).DrainAsync(CancellationToken.None);
        return queue.Payloads<Order>("tested") is [{ Number: 7 }];
    }
}
