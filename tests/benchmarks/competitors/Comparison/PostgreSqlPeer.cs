using System.Globalization;
using Npgsql;

namespace RaftQueue.Competitors;

/// <summary>
/// A job queue in a PostgreSQL table. A lease is a timestamp in the row, so that no transaction stays open while a job runs.
/// Finished jobs are deleted.
/// </summary>
internal sealed class PostgreSqlPeer(NpgsqlDataSource database, string table) : IPeer
{
    /// <summary>Connects and creates the table.</summary>
    /// <param name="address">A connection string.</param>
    /// <param name="table">The name of a table that does not exist yet.</param>
    public static async Task<IPeer> OpenAsync(string address, string table)
    {
        // Multiplexing pipelines the statements of all callers over shared connections. It is twice as fast as one connection per
        // call.
        var settings = new NpgsqlConnectionStringBuilder(address)
        {
            MaxPoolSize = 50,
            Multiplexing = true,
            MaxAutoPrepare = 10,
            AutoPrepareMinUsages = 1,
        };
        NpgsqlDataSource database = NpgsqlDataSource.Create(settings);
        await using NpgsqlCommand create = database.CreateCommand(
            $"""
            create table {table} (
                id bigint generated always as identity primary key, payload text not null, locked_until timestamptz not null default '-infinity')
            """
        );
        await create.ExecuteNonQueryAsync();
        return new PostgreSqlPeer(database, table);
    }

    public async Task<string> EnqueueAsync()
    {
        await using NpgsqlCommand insert = database.CreateCommand($"insert into {table} (payload) values ($1) returning id");
        insert.Parameters.AddWithValue(IPeer.Payload);
        return Text((long)(await insert.ExecuteScalarAsync())!);
    }

    public async Task EnqueueBatchAsync(int jobs)
    {
        await using NpgsqlCommand insert = database.CreateCommand($"insert into {table} (payload) select unnest($1)");
        insert.Parameters.AddWithValue(Enumerable.Repeat(IPeer.Payload, jobs).ToArray());
        await insert.ExecuteNonQueryAsync();
    }

    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
    {
        var ids = new List<long>();
        await using NpgsqlCommand lease = database.CreateCommand(
            $"""
            update {table} set locked_until = now() + interval '30 seconds' where id = any(array(
                select id from {table} where locked_until < now() order by id limit $1 for update skip locked)) returning id, payload
            """
        );
        lease.Parameters.AddWithValue(maxJobs);
        await using (NpgsqlDataReader leased = await lease.ExecuteReaderAsync())
        {
            while (await leased.ReadAsync())
                ids.Add(leased.GetInt64(0));
        }

        if (ids.Count == 0)
            return [];
        await using NpgsqlCommand finish = database.CreateCommand($"delete from {table} where id = any($1)");
        finish.Parameters.AddWithValue(ids);
        await finish.ExecuteNonQueryAsync();
        return [.. ids.Select(Text)];
    }

    public ValueTask DisposeAsync() => database.DisposeAsync();

    private static string Text(long id) => id.ToString(CultureInfo.InvariantCulture);
}
