using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Client;
using RaftQueue.Outbox;

namespace RaftQueue.Orders;

/// <summary>
/// Measures the overhead of the outbox relay, which neither loses nor duplicates jobs, compared with a naive approach that
/// deletes the outbox rows and then enqueues their jobs.
/// </summary>
internal sealed class Measurement(DbDataSource database, RaftQueueClient client)
{
    private const int Step = 500;

    public async Task RunAsync(int rows)
    {
        await MeasureAsync(rows / 20); // JIT warm-up
        (TimeSpan plain, TimeSpan relay) = await MeasureAsync(rows);
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{rows} rows: the relay takes {relay.TotalSeconds:0.0} s, "
                    + $"to delete and then enqueue them {plain.TotalSeconds:0.0} s; ratio {relay / plain:0.00}"
            )
        );
    }

    private async Task<(TimeSpan Plain, TimeSpan Relay)> MeasureAsync(int rows)
    {
        await FillAsync(rows);
        long start = Stopwatch.GetTimestamp();
        List<NewJob> jobs = await TakeAsync();
        foreach (NewJob[] batch in jobs.Chunk(Step))
            await client.EnqueueManyAsync("plain", batch);
        TimeSpan plain = Stopwatch.GetElapsedTime(start);

        await FillAsync(rows);
        start = Stopwatch.GetTimestamp();
        await new OutboxRelay(database, client, NullLogger.Instance).DrainAsync(CancellationToken.None);
        return (plain, Stopwatch.GetElapsedTime(start));
    }

    private async Task FillAsync(int rows)
    {
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        foreach (int[] some in Enumerable.Range(1, rows).Chunk(Step))
        {
            await using DbCommand command = connection.CreateCommand();
            command.Transaction = transaction;
            command.CommandText =
                $"insert into raftqueue_outbox (queue, job) values {string.Join(',', some.Select(i => $$$"""('moved', '{"payload":{"number":{{{i}}}}}')"""))}";
            await command.ExecuteNonQueryAsync();
        }

        await transaction.CommitAsync();
    }

    private async Task<List<NewJob>> TakeAsync()
    {
        var jobs = new List<NewJob>();
        await using DbConnection connection = await database.OpenConnectionAsync();
        while (true)
        {
            var ids = new List<long>();
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = $"select id, job from raftqueue_outbox order by id limit {Step}";
            await using (DbDataReader reader = await command.ExecuteReaderAsync())
            {
                while (await reader.ReadAsync())
                {
                    ids.Add(reader.GetInt64(0));
                    jobs.Add(new NewJob { Payload = JsonText.Parse(reader.GetString(1)) });
                }
            }

            if (ids.Count == 0)
                return jobs;
            command.CommandText = $"delete from raftqueue_outbox where id in ({string.Join(',', ids)})";
            await command.ExecuteNonQueryAsync();
        }
    }
}
