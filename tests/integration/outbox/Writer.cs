using System.Data.Common;
using System.Net.Sockets;
using Microsoft.EntityFrameworkCore;
using RaftQueue.Client;
using RaftQueue.Outbox;

namespace RaftQueue.Orders;

/// <summary>
/// Writes orders with their jobs through each of the outbox APIs, and rolls some of them back. If the database is killed during a
/// commit, the writer does not track the outcome, because the table is the source of truth.
/// </summary>
/// <param name="entityFramework">The connection string for Entity Framework Core, or null to skip it.</param>
internal sealed class Writer(DbDataSource database, string? entityFramework, RaftQueueClient client)
{
    /// <summary>
    /// The queue for orders that are written to the database one at a time. Their jobs must arrive in the same sequence.
    /// </summary>
    public const string SequentialQueue = "one-by-one";

    /// <summary>The queue whose jobs are invalid and rejected by the cluster.</summary>
    public const string InvalidQueue = "wrong";

    private readonly JobOutbox _outbox = new(client);
    private int _committed;
    private int _rolledBack;
    private int _interrupted;

    public async Task RunAsync(TimeSpan time)
    {
        await using (
            DbCommand create = database.CreateCommand(
                "create table orders (number bigint primary key, queue varchar(100) not null)"
            )
        )
            await create.ExecuteNonQueryAsync();
        long end = Environment.TickCount64 + (long)time.TotalMilliseconds;
        string[] queues = [SequentialQueue, "orders", "orders", "gifts", InvalidQueue];
        await Task.WhenAll(queues.Select((queue, writer) => Task.Run(() => WriteAsync(queue, writer * 1_000_000_000L, end))));
        Console.WriteLine($"{_committed} orders committed, {_rolledBack} rolled back, {_interrupted} interrupted");
    }

    private async Task WriteAsync(string queue, long number, long end)
    {
        while (Environment.TickCount64 < end)
        {
            number++;
            try
            {
                bool commits = Random.Shared.Next(5) > 0;
                if (entityFramework is not null && number % 3 == 0)
                    await SaveAsync(number, queue, commits);
                else
                    await WriteAsync(number, queue, commits);
                Interlocked.Increment(ref commits ? ref _committed : ref _rolledBack);
                if (queue == InvalidQueue)
                    await Task.Delay(100);
            }
            catch (Exception exception)
                when (exception is DbException or DbUpdateException or InvalidOperationException or IOException or SocketException
                )
            {
                // The database is down. The order and its job were either both committed or both lost.
                Interlocked.Increment(ref _interrupted);
                await Task.Delay(50);
            }
        }
    }

    private async Task WriteAsync(long number, string queue, bool commits)
    {
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await using DbCommand command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = $"insert into orders (number, queue) values ({number}, '{queue}')";
        await command.ExecuteNonQueryAsync();
        if (queue == InvalidQueue || number % 3 == 1)
        {
            string job = queue == InvalidQueue ? """{"priority":99}""" : $$$"""{"payload":{"number":{{{number}}}}}""";
            command.CommandText = $"insert into raftqueue_outbox (queue, job) values ('{queue}', '{job}')";
            await command.ExecuteNonQueryAsync();
        }
        else
        {
            await _outbox.EnqueueAsync(connection, transaction, queue, new Order(number));
        }

        if (commits)
            await transaction.CommitAsync();
        else
            await transaction.RollbackAsync();
    }

    private async Task SaveAsync(long number, string queue, bool commits)
    {
        await using var db = new ShopContext(entityFramework!);
        await using var transaction = commits ? null : await db.Database.BeginTransactionAsync();
        db.Add(new StoredOrder { Number = number, Queue = queue });
        await _outbox.EnqueueAsync(db, queue, new Order(number), new NewJob { Priority = queue == InvalidQueue ? 99 : null });
        await db.SaveChangesAsync();
        if (transaction is not null)
            await transaction.RollbackAsync();
    }
}
