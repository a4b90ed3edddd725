using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Client;
using RaftQueue.Outbox;
using RaftQueue.Testing;

namespace RaftQueue.Orders;

/// <summary>Uses the outbox as an application's test does, with a real database and the test queue.</summary>
internal static class TestQueueRelay
{
    public static async Task<bool> RunAsync(DbDataSource database)
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddRaftQueueOutbox(options => options.DisableRelay = true)
            .AddRaftQueueOutbox(options => (options.DisableRelay, options.ClientName) = (true, "billing"))
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await services.GetRequiredService<JobOutbox>().EnqueueAsync(connection, transaction, "tested", new Order(7));
        await transaction.CommitAsync();
        await new OutboxRelay(database, queue.Client, NullLogger.Instance).DrainAsync(CancellationToken.None);
        return queue.Payloads<Order>("tested") is [{ Number: 7 }] && await DeclaredJobArrivesAsync(services, database);
    }

    /// <summary>A keyed outbox applies the queue and settings that the job's type declares.</summary>
    private static async Task<bool> DeclaredJobArrivesAsync(IServiceProvider services, DbDataSource database)
    {
        TestQueue billing = services.GetRequiredKeyedService<TestQueue>("billing");
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await services.GetRequiredKeyedService<JobOutbox>("billing").EnqueueAsync(connection, transaction, new Invoice(7));
        await transaction.CommitAsync();
        await new OutboxRelay(database, billing.Client, NullLogger.Instance).DrainAsync(CancellationToken.None);

        // The context is never saved, so it does not connect.
        await using var db = new ShopContext("Host=127.0.0.1");
        await services.GetRequiredKeyedService<JobOutbox>("billing").EnqueueAsync(db, new Invoice(8));
        return billing.Jobs is [{ Queue: "invoices", MaxAttempts: 3 }]
            && db.ChangeTracker.Entries().Single().Property("Queue").CurrentValue is "invoices";
    }

    [JobOptions(Queue = "invoices", MaxAttempts = 3)]
    private sealed record Invoice(int Number);
}
