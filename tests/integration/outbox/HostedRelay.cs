using System.Data.Common;
using System.Diagnostics;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Npgsql;
using OpenTelemetry;
using OpenTelemetry.Trace;
using RaftQueue.Client;
using RaftQueue.Outbox;
using Xunit;

namespace RaftQueue.Orders;

/// <summary>Tests the relay and its health check in an application's host. A scenario throws if it fails.</summary>
internal sealed class HostedRelay(DbDataSource database, string connectionString, string[] servers, RaftQueueClient client)
{
    public Task RunAsync(string scenario) =>
        scenario switch
        {
            "health" => ReportsHealthAsync(),
            "start" => StartsLastAsync(),
            "stop" => StopsLastAsync(),
            "schema" => UsesSchemaAsync(),
            "tracing" => CreatesNoSpansAsync(),
            _ => throw new ArgumentException($"There is no scenario {scenario}.", nameof(scenario)),
        };

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!await condition())
            await Task.Delay(100, timeout.Token);
    }

    private static async Task<HealthStatus> HealthOfAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private async Task ReportsHealthAsync()
    {
        using IHost host = Build();
        await host.StartAsync();
        Assert.Equal(HealthStatus.Healthy, await HealthOfAsync(host));
        foreach (string table in new[] { "raftqueue_outbox", "raftqueue_outbox_failed", "raftqueue_outbox_lease" })
        {
            await QueryAsync($"alter table {table} rename to moved");
            HealthStatus status = await HealthOfAsync(host);
            await QueryAsync($"alter table moved rename to {table}");
            Assert.Equal(HealthStatus.Unhealthy, status);
        }

        await InsertAsync("health", """{"priority":99}""");
        await UntilAsync(async () => await QueryAsync("select error from raftqueue_outbox") is string);
        Assert.Equal(HealthStatus.Degraded, await HealthOfAsync(host));
        await QueryAsync("update raftqueue_outbox set job = '{}'");
        await UntilAsync(async () => await HealthOfAsync(host) == HealthStatus.Healthy);
        await host.StopAsync();

        await InsertAsync("health", "{}");
        await QueryAsync("update raftqueue_outbox set created_at = created_at - interval '1' hour");
        Assert.Equal(HealthStatus.Degraded, await HealthOfAsync(host));
    }

    private async Task StartsLastAsync()
    {
        await InsertAsync("started", "{}");
        var migration = new Service(onStart: async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            Assert.Null(await QueryAsync("select holder from raftqueue_outbox_lease"));
        });
        using IHost host = Build(last: migration);
        await host.StartAsync();
        await UntilAsync(() => HasJobsAsync("started", 1));
        await host.StopAsync();
    }

    /// <summary>Services stop in reverse order, so the first one commits its row after the relay's turn.</summary>
    private async Task StopsLastAsync()
    {
        using IHost host = Build(first: new Service(onStop: () => InsertAsync("stopped", "{}")));
        await host.StartAsync();
        await InsertAsync("stopped", "{}");
        await UntilAsync(() => HasJobsAsync("stopped", 1));
        await host.StopAsync();
        Assert.True(await HasJobsAsync("stopped", 2));
        string now = database is NpgsqlDataSource ? "now()" : "utc_timestamp(6)";
        Assert.Null(await QueryAsync($"select holder from raftqueue_outbox_lease where expires_at > {now}"));
    }

    private async Task UsesSchemaAsync()
    {
        using IHost host = Build(schema: "Sales");
        await host.StartAsync();
        JobOutbox outbox = host.Services.GetRequiredService<JobOutbox>();
        await using (DbConnection connection = await database.OpenConnectionAsync())
        {
            await using DbTransaction transaction = await connection.BeginTransactionAsync();
            await outbox.EnqueueAsync(connection, transaction, "schema", new Order(1));
            await transaction.CommitAsync();
        }

        await UntilAsync(() => HasJobsAsync("schema", 1));
        Assert.Null(await QueryAsync("select holder from raftqueue_outbox_lease"));
        if (database is NpgsqlDataSource)
        {
            await using var sales = new SalesContext(connectionString);
            await outbox.EnqueueAsync(sales, "schema", new Order(2));
            await sales.SaveChangesAsync();
            await UntilAsync(() => HasJobsAsync("schema", 2));

            // These rows would go to tables that the outbox's relay does not read.
            await using var shop = new ShopContext(connectionString);
            await Assert.ThrowsAsync<InvalidOperationException>(() => outbox.EnqueueAsync(shop, "schema", new Order(3)));
            await Assert.ThrowsAsync<InvalidOperationException>(() =>
                new JobOutbox(client).EnqueueAsync(sales, "schema", new Order(4))
            );
        }

        await host.StopAsync();
    }

    private async Task CreatesNoSpansAsync()
    {
        var counter = new SpanCounter();
        using TracerProvider tracing = Sdk.CreateTracerProviderBuilder()
            .AddSource("Npgsql", "MySqlConnector")
            .SetSampler(new AlwaysOnSampler())
            .AddProcessor(counter)
            .Build();
        await InsertAsync("traced", "{}");
        int spans = counter.Count;
        Assert.NotEqual(0, spans);

        using IHost host = Build();
        await host.StartAsync();
        await UntilAsync(() => HasJobsAsync("traced", 1));
        await Task.Delay(TimeSpan.FromSeconds(1));
        await HealthOfAsync(host);
        await host.StopAsync();
        Assert.Equal(spans, counter.Count);
        await QueryAsync("select 1");
        Assert.NotEqual(spans, counter.Count);
    }

    private IHost Build(Service? first = null, Service? last = null, string? schema = null)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddHealthChecks();
        builder.Services.AddSingleton<IHostedService>(first ?? new Service());
        builder.Services.AddRaftQueue(servers).AddRaftQueueOutbox(_ => database, options => options.Schema = schema);
        builder.Services.AddSingleton<IHostedService>(last ?? new Service());
        return builder.Build();
    }

    private async Task<bool> HasJobsAsync(string queue, int count) =>
        (await client.Administration.GetQueueAsync(queue))?.EnqueuedTotal == count;

    private Task InsertAsync(string queue, string job) =>
        QueryAsync($"insert into raftqueue_outbox (queue, job) values ('{queue}', '{job}')");

    private async Task<object?> QueryAsync(string text)
    {
        await using DbCommand command = database.CreateCommand(text);
        return await command.ExecuteScalarAsync();
    }

    private sealed class Service(Func<Task>? onStart = null, Func<Task>? onStop = null) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => onStart?.Invoke() ?? Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => onStop?.Invoke() ?? Task.CompletedTask;
    }

    private sealed class SalesContext(string connection) : ShopContext(connection)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            base.OnModelCreating(modelBuilder.HasDefaultSchema("Sales"));
    }

    private sealed class SpanCounter : BaseProcessor<Activity>
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override void OnEnd(Activity data) => Interlocked.Increment(ref _count);
    }
}
