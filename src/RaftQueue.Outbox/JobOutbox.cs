using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>
/// Enqueues jobs in transactions of the program's own database: a job is enqueued if and only if its transaction commits, a moment later. It writes them to a
/// table (<see cref="OutboxSchema"/>), from which an <see cref="OutboxRelay"/> hands them to the cluster. Thread-safe.
/// </summary>
/// <param name="client">Of the cluster that the relay hands them to. Nothing is sent with it here: the cluster may be away.</param>
public sealed class JobOutbox(RaftQueueClient client)
{
    /// <summary>
    /// Enqueues any object as JSON: <c>await outbox.EnqueueAsync(connection, transaction, "mail", new Mail("ada@example.org"))</c>. The job's
    /// <see cref="JobSettings.Type"/> is the name of the object's type, as with <see cref="RaftQueueClient.EnqueueAsync{T}(string, T, NewJob?, CancellationToken)"/>.
    /// </summary>
    /// <param name="connection">The connection that has the transaction.</param>
    /// <param name="transaction">The transaction that changes the program's data.</param>
    /// <param name="queue">The queue; created when it does not exist.</param>
    /// <param name="payload">Written as <see cref="RaftQueueClientOptions.Json"/> says.</param>
    /// <param name="options">All else that the job is to have.</param>
    /// <param name="cancel">Ends the waiting for the database.</param>
    /// <exception cref="ArgumentException">
    /// <see cref="NewJob.DependsOn"/> contains a <c>#name</c> reference instead of a job id.
    /// </exception>
    /// <exception cref="DbException">The database did not take it: roll the transaction back.</exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public Task EnqueueAsync<T>(
        DbConnection connection, DbTransaction transaction, string queue, T payload, NewJob? options = null, CancellationToken cancel = default) =>
        EnqueueAsync(connection, transaction, queue, client.ToJob(payload, options), cancel);

    /// <summary>Enqueues a job.</summary>
    /// <inheritdoc cref="EnqueueAsync{T}(DbConnection, DbTransaction, string, T, NewJob?, CancellationToken)"/>
    [OverloadResolutionPriority(1)] // a NewJob is never a payload
    public async Task EnqueueAsync(DbConnection connection, DbTransaction transaction, string queue, NewJob job, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(transaction);
        string text = await ToTextAsync(queue, job).ConfigureAwait(false);
        await using DbCommand command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = "insert into raftqueue_outbox (queue, job) values (@queue, @job)";
        command.AddParameter("@queue", queue);
        command.AddParameter("@job", text);
        await command.ExecuteNonQueryAsync(cancel).ConfigureAwait(false);
    }

    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    internal Task<string> ToTextAsync<T>(string queue, T payload, NewJob? options) => ToTextAsync(queue, client.ToJob(payload, options));

    /// <summary>What stands in the column <c>job</c>: the job as the HTTP API takes it.</summary>
    internal async Task<string> ToTextAsync(string queue, NewJob job)
    {
        ArgumentNullException.ThrowIfNull(queue);
        ArgumentNullException.ThrowIfNull(job);
        NewJob prepared = await client.PrepareAsync(job with { Queue = queue }).ConfigureAwait(false);
        if (prepared.UsesRefs) throw new ArgumentException(OutboxRow.RefsNotAllowed, nameof(job));
        return JsonSerializer.Serialize(prepared with { Queue = null }, ClientJson.Relaxed.NewJob);
    }
}
