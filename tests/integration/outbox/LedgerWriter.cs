using System.Data.Common;

namespace RaftQueue.Orders;

/// <summary>
/// Writes the messages that are forwarded to Kafka. Each transaction increments the version of a random key and writes that
/// version as a message, so the first deliveries of a key must be 1, 2, 3 and so on, up to its version in the database.
/// </summary>
internal sealed class LedgerWriter(DbDataSource database, int seed)
{
    private const int Keys = 12;

    private readonly Random _random = new(seed);

    public static string Schema =>
        "create table ledger (name varchar(10) primary key, version bigint not null); insert into ledger values "
        + string.Join(", ", Enumerable.Range(0, Keys).Select(key => $"('key{key}', 0)"));

    /// <summary>Runs one transaction. A message that is rolled back has a negative version.</summary>
    public async Task WriteAsync()
    {
        (int key, bool commits, int pauseMs) = (_random.Next(Keys), _random.Next(5) > 0, _random.Next(40));
        await using DbConnection connection = await database.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await using DbCommand command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = $$"""
            update ledger set version = version + 1 where name = 'key{{key}}';
            insert into raftqueue_outbox (queue, job)
              select 'ledger', concat(
                '{"group":"', name, '","retry":{"backoff":"fixed","baseMs":100},"payload":', {{(commits ? "" : "-")}}version, '}')
              from ledger where name = 'key{{key}}'
            """;
        await command.ExecuteNonQueryAsync();
        await Task.Delay(pauseMs); // makes transactions commit out of id order
        await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
    }
}
