using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Enqueues jobs within transactions of the application's own database (the transactional outbox pattern). A job is enqueued if
/// and only if its transaction commits, shortly after the commit. Jobs are written to a table (see <see cref="OutboxSchema"/>),
/// from which an <see cref="OutboxRelay"/> forwards them to the cluster. Thread-safe.
/// </summary>
/// <param name="client">
/// A client for the cluster to which the relay forwards jobs. This class sends no requests with it, so the cluster may be
/// unavailable.
/// </param>
/// <param name="schema">The database schema that contains the table, or null for the connection's default.</param>
public sealed class JobOutbox(RaftQueueClient client, string? schema = null)
{
    /// <summary>The table's name. The quotes around a schema depend on the database, so the first insert sets it.</summary>
    private string? _table = schema is null ? SqlDialect.PostgreSql.Outbox : null;

    internal string? Schema => schema;

    /// <summary>
    /// Enqueues a job with any object as its JSON payload. Example: <c>await outbox.EnqueueAsync(connection, transaction, "mail",
    /// new Mail("ada@example.org"))</c>. The job's <see cref="JobSettings.Type"/> is the name of the object's type, as with
    /// <see cref="RaftQueueClient.EnqueueAsync{T}(string, T, EnqueueOptions?, CancellationToken)"/>.
    /// </summary>
    /// <param name="connection">The connection on which the transaction is open.</param>
    /// <param name="transaction">The transaction that changes the application's data.</param>
    /// <param name="queue">The name of the queue, which is created if it does not exist.</param>
    /// <param name="payload">
    /// The payload, which is serialized with <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>.
    /// </param>
    /// <param name="options">Additional job options.</param>
    /// <param name="cancellationToken">Cancels the wait for the database.</param>
    /// <exception cref="ArgumentException">
    /// <see cref="NewJob.Ref"/> is set, or <see cref="NewJob.DependsOn"/> contains a <c>#name</c> reference instead of a job id.
    /// </exception>
    /// <exception cref="DbException">The database rejected the insert. Roll the transaction back.</exception>
    [OverloadResolutionPriority(1)]
    public Task EnqueueAsync<T>(
        DbConnection connection,
        DbTransaction transaction,
        string queue,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    ) => InsertAsync(connection, transaction, queue, client.ToJob(payload, options?.ForQueue(queue)), cancellationToken);

    /// <summary>Enqueues an object in the queue that its type declares with <see cref="JobOptionsAttribute"/>.</summary>
    /// <inheritdoc cref="EnqueueAsync{T}(DbConnection, DbTransaction, string, T, EnqueueOptions?, CancellationToken)"/>
    /// <exception cref="ArgumentException">
    /// The type declares no queue, and <see cref="EnqueueOptions.Queue"/> is not set.
    /// </exception>
    [OverloadResolutionPriority(1)]
    public Task EnqueueAsync<T>(
        DbConnection connection,
        DbTransaction transaction,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        (string queue, NewJob job) = Route(payload, options);
        return InsertAsync(connection, transaction, queue, job, cancellationToken);
    }

    /// <inheritdoc cref="EnqueueAsync{T}(DbConnection, DbTransaction, string, T, EnqueueOptions?, CancellationToken)"/>
    public Task EnqueueAsync<T>(
        DbConnection connection,
        DbTransaction transaction,
        string queue,
        T payload,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(connection, transaction, queue, payload, options: null, cancellationToken);

    /// <inheritdoc cref="EnqueueAsync{T}(DbConnection, DbTransaction, T, EnqueueOptions?, CancellationToken)"/>
    public Task EnqueueAsync<T>(
        DbConnection connection,
        DbTransaction transaction,
        T payload,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(connection, transaction, payload, options: null, cancellationToken);

    private async Task InsertAsync(
        DbConnection connection,
        DbTransaction transaction,
        string queue,
        NewJob job,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(transaction);
        string text = await ToTextAsync(queue, job).ConfigureAwait(false);
        await using DbCommand command = connection.CreateCommand();
        command.Transaction = transaction;
        _table ??= (await SqlDialect.DetectAsync(command, schema, cancellationToken).ConfigureAwait(false)).Outbox;
        command.CommandText = $"insert into {_table} (queue, job) values (@queue, @job)";
        command.AddParameter("@queue", queue);
        command.AddParameter("@job", text);
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    internal (string Queue, NewJob Job) Route<T>(T payload, EnqueueOptions? options) => client.Route(payload, options);

    internal Task<string> ToTextAsync<T>(string queue, T payload, EnqueueOptions? options) =>
        ToTextAsync(queue, client.ToJob(payload, options?.ForQueue(queue)));

    /// <summary>Returns the value for the <c>job</c> column, which is the job in the format of the HTTP API.</summary>
    internal async Task<string> ToTextAsync(string queue, NewJob job)
    {
        ArgumentNullException.ThrowIfNull(queue);
        ArgumentNullException.ThrowIfNull(job);
        NewJob prepared = await client.PrepareAsync(job with { Queue = queue }).ConfigureAwait(false);
        if (prepared.UsesRefs)
            throw new ArgumentException(OutboxRow.RefsNotAllowed, nameof(job));
        return JsonSerializer.Serialize(prepared with { Queue = null }, ClientJson.Relaxed.NewJob);
    }
}
