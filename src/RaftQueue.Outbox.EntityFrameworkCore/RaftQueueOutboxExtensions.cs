using System.Runtime.CompilerServices;
using RaftQueue.Client;
using RaftQueue.Outbox;
using RaftQueue.Outbox.EntityFrameworkCore;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Extension methods that enqueue jobs as part of an Entity Framework Core <c>SaveChanges</c> call.</summary>
public static class RaftQueueOutboxExtensions
{
    /// <summary>
    /// Maps the outbox table so that <c>EnqueueAsync</c> can write to it.
    /// Call this method in <c>OnModelCreating</c>. The table is excluded from generated migrations; create it by passing the SQL
    /// from <see cref="OutboxSchema"/> to <c>migrationBuilder.Sql</c> in a migration.
    /// </summary>
    /// <param name="model">The context's model.</param>
    /// <param name="schema">The schema of the <see cref="JobOutbox"/>, if it differs from the model's default schema.</param>
    public static ModelBuilder AddRaftQueueOutbox(this ModelBuilder model, string? schema = null) =>
        model.Entity<OutboxJob>(job =>
        {
            job.ToTable("raftqueue_outbox", schema, table => table.ExcludeFromMigrations());
            job.Property(row => row.Id).HasColumnName("id");
            job.Property(row => row.Queue).HasColumnName("queue");
            job.Property(row => row.Job).HasColumnName("job");
        });

    /// <summary>
    /// Adds a job to the context's pending changes. The job is enqueued if and only if the next <c>SaveChanges</c> is committed.
    /// Example: <c>await outbox.EnqueueAsync(db, "mail", new Mail("ada@example.org"))</c>.
    /// </summary>
    /// <param name="outbox">The application's outbox.</param>
    /// <param name="db">A context whose model calls <see cref="AddRaftQueueOutbox"/>.</param>
    /// <param name="queue">The name of the queue, which is created if it does not exist.</param>
    /// <param name="payload">
    /// The payload. It is serialized immediately, so it does not contain ids that the database has yet to generate. If you need
    /// such an id, call <c>SaveChanges</c> first and wrap both saves in a transaction.
    /// </param>
    /// <param name="options">Additional job options.</param>
    /// <exception cref="InvalidOperationException">The model maps the table to another schema than the outbox has.</exception>
    public static async Task EnqueueAsync<T>(
        this JobOutbox outbox,
        DbContext db,
        string queue,
        T payload,
        EnqueueOptions? options = null
    ) => Add(outbox, db, queue, await outbox.ToTextAsync(queue, payload, options).ConfigureAwait(false));

    /// <summary>
    /// Adds a job to the context's pending changes, for the queue that its type declares with <see cref="JobOptionsAttribute"/>.
    /// </summary>
    /// <inheritdoc cref="EnqueueAsync{T}(JobOutbox, DbContext, string, T, EnqueueOptions?)"/>
    /// <exception cref="ArgumentException">The type declares no queue, and the options name none.</exception>
    public static Task EnqueueAsync<T>(this JobOutbox outbox, DbContext db, T payload, EnqueueOptions? options = null)
    {
        (string queue, NewJob job) = outbox.Route(payload, options);
        return outbox.EnqueueAsync(db, queue, job);
    }

    /// <inheritdoc cref="EnqueueAsync{T}(JobOutbox, DbContext, string, T, EnqueueOptions?)"/>
    [OverloadResolutionPriority(1)] // ensures that a NewJob is never treated as a payload
    public static async Task EnqueueAsync(this JobOutbox outbox, DbContext db, string queue, NewJob job) =>
        Add(outbox, db, queue, await outbox.ToTextAsync(queue, job).ConfigureAwait(false));

    private static void Add(JobOutbox outbox, DbContext db, string queue, string job)
    {
        if (db.Model.FindEntityType(typeof(OutboxJob)) is { } table && table.GetSchema() != outbox.Schema)
        {
            throw new InvalidOperationException(
                $"{db.GetType().Name} maps the outbox table to {Describe(table.GetSchema())}, but the relay reads "
                    + $"{Describe(outbox.Schema)}. Pass the schema that has the tables to services.AddRaftQueueOutbox, and also "
                    + "to modelBuilder.AddRaftQueueOutbox unless it is the model's default schema."
            );
        }

        db.Add(new OutboxJob { Queue = queue, Job = job });
    }

    private static string Describe(string? schema) =>
        schema is null ? "the connection's default schema" : $"the schema \"{schema}\"";
}
