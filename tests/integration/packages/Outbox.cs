// Uses RaftQueue.Outbox.EntityFrameworkCore, and through it RaftQueue.Outbox. The argument is a PostgreSQL connection string.
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using RaftQueue.Outbox;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.AddRaftQueueClient("queue");
builder.Services.AddRaftQueueOutbox(_ => NpgsqlDataSource.Create(args[0]));
builder.Services.AddJobHandler<Mail, MailHandler>("mail");
IHost host = builder.Build();
await using var db = new Shop(args[0]);
await db.Database.ExecuteSqlRawAsync(OutboxSchema.PostgreSql());
await host.Services.GetRequiredService<JobOutbox>().EnqueueAsync(db, "mail", new Mail("ada@example.org"));
await db.SaveChangesAsync();
await host.RunAsync();

internal sealed class Shop(string connectionString) : DbContext
{
    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseNpgsql(connectionString);

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddRaftQueueOutbox();
}
