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

    /// <summary>Writes until <paramref name="stopFile"/> exists.</summary>
    public async Task RunAsync(string stopFile, int seed)
    {
        const string Orders = "create table orders (number bigint primary key, queue varchar(100) not null)";
        await using (DbCommand create = database.CreateCommand($"{Orders}; {LedgerWriter.Schema}"))
            await create.ExecuteNonQueryAsync();
        string[] queues = [SequentialQueue, "orders", "orders", "gifts", InvalidQueue];
        Func<Task>[] transactions =
        [
            .. queues.Select((queue, writer) => OrdersOf(queue, writer * 1_000_000_000L, new Random(seed + writer))),
            .. Enumerable.Range(seed, 4).Select<int, Func<Task>>(own => new LedgerWriter(database, own).WriteAsync),
        ];
        await Task.WhenAll(transactions.Select(transaction => Task.Run(() => RepeatAsync(transaction, stopFile))));
        Console.WriteLine($"{_committed} orders committed, {_rolledBack} rolled back; {_interrupted} transactions interrupted");
    }

    /// <summary>Returns a function that writes the queue's next order.</summary>
    private Func<Task> OrdersOf(string queue, long number, Random random) =>
        async () =>
        {
            number++;
            bool commits = random.Next(5) > 0;
            if (entityFramework is not null && number % 3 == 0)
                await SaveAsync(number, queue, commits);
            else
                await WriteAsync(number, queue, commits);
            Interlocked.Increment(ref commits ? ref _committed : ref _rolledBack);
            if (queue == InvalidQueue)
                await Task.Delay(100);
        };

    private async Task RepeatAsync(Func<Task> transaction, string stopFile)
    {
        while (!File.Exists(stopFile))
        {
            try
            {
                await transaction();
            }
            catch (Exception exception)
                when (exception is DbException or DbUpdateException or InvalidOperationException or IOException or SocketException
                )
            {
                // The database is down. The data and its job were either both committed or both lost.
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
        await _outbox.EnqueueAsync(db, queue, new Order(number), new() { Priority = queue == InvalidQueue ? 99 : null });
        await db.SaveChangesAsync();
        if (transaction is not null)
            await transaction.RollbackAsync();
    }
}
