using System.Collections.Concurrent;
using System.Data.Common;

namespace RaftQueue.Outbox;

/// <summary>
/// Records the client that relays each database's outbox. Rows do not name their cluster, so with relays for two clusters,
/// whichever held the lease would also receive the other's jobs.
/// </summary>
internal sealed class RelayedDatabases
{
    private readonly ConcurrentDictionary<(string Database, string? Schema), string?> _clientNames = new();

    /// <exception cref="InvalidOperationException">Another client already relays this database's outbox.</exception>
    public void Claim(DbDataSource database, string? schema, string? clientName)
    {
        string? owner = _clientNames.GetOrAdd((database.ConnectionString, schema), clientName);
        if (owner != clientName)
        {
            throw new InvalidOperationException(
                $"The outboxes of {Describe(owner)} and {Describe(clientName)} use the same database, which can serve only one "
                    + "cluster. Pass each call of AddRaftQueueOutbox its own database or schema."
            );
        }
    }

    private static string Describe(string? clientName) =>
        clientName is null ? "the default client" : $"the client \"{clientName}\"";
}
