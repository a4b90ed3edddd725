using System.Data.Common;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Orders;

/// <summary>Checks that the orders in the database and the jobs in the cluster match exactly.</summary>
internal sealed class OutboxChecker(DbDataSource database, RaftQueueClient client)
{
    public async Task<bool> RunAsync()
    {
        ILookup<string, long> orders = await ReadOrdersAsync();
        bool isConsistent = orders.Count == 4;
        foreach (IGrouping<string, long> queue in orders)
        {
            if (queue.Key == Writer.InvalidQueue)
                continue;
            List<long> jobs = await client
                .Administration.ListJobsAsync(new JobFilter { Queue = queue.Key })
                .Select(job => client.ReadPayload<Order>(job).Number)
                .ToListAsync();
            long[] missing = [.. queue.Except(jobs)];
            long[] extra = [.. jobs.Except(queue)];
            int duplicates = jobs.Count - jobs.Distinct().Count();
            bool isInOrder = queue.Key != Writer.SequentialQueue || jobs.SequenceEqual(jobs.Order());
            Console.WriteLine(
                $"{queue.Key}: {queue.Count()} orders, {jobs.Count} jobs; {missing.Length} missing, "
                    + $"{extra.Length} without an order, {duplicates} duplicated{(isInOrder ? "" : ", not in order")}"
            );
            foreach (long number in missing.Concat(extra).Take(5))
                Console.WriteLine($"  order {number}");
            isConsistent &= missing.Length + extra.Length + duplicates == 0 && isInOrder;
        }

        long rejected = await CountAsync("select count(*) from raftqueue_outbox where error like 'priority: %'");
        long left = await CountAsync("select count(*) from raftqueue_outbox") - rejected;
        Console.WriteLine(
            $"{Writer.InvalidQueue}: {orders[Writer.InvalidQueue].Count()} orders, {rejected} jobs rejected; "
                + $"{left} other rows in the outbox"
        );
        return isConsistent && rejected == orders[Writer.InvalidQueue].Count() && left == 0;
    }

    private async Task<ILookup<string, long>> ReadOrdersAsync()
    {
        await using DbCommand command = database.CreateCommand("select number, queue from orders");
        await using DbDataReader reader = await command.ExecuteReaderAsync();
        var orders = new List<(long Number, string Queue)>();
        while (await reader.ReadAsync())
            orders.Add((reader.GetInt64(0), reader.GetString(1)));
        return orders.ToLookup(order => order.Queue, order => order.Number, StringComparer.Ordinal);
    }

    private async Task<long> CountAsync(string query)
    {
        await using DbCommand command = database.CreateCommand(query);
        return (long)(await command.ExecuteScalarAsync())!;
    }
}
