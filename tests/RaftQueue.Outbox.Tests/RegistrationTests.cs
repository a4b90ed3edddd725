using System.Data.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.Outbox.Tests;

public sealed class RegistrationTests
{
    private const string Shop = "Database=shop;Password=s3cret";

    /// <summary>Rows do not name their cluster, so whichever relay holds the lease would send all of them to its own.</summary>
    [Fact]
    public async Task TwoClustersCannotShareADatabase()
    {
        using IHost host = Build(Shop, "finance");
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
        Assert.Contains("\"finance\"", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Database=finance", "finance")]
    [InlineData("Database=finance", null)]
    [InlineData(Shop, null)]
    public void EachDatabaseCanHaveItsOwnCluster(string secondDatabase, string? secondClient)
    {
        using IHost host = Build(secondDatabase, secondClient);
        Assert.Equal(2, host.Services.GetServices<IHostedService>().OfType<RelayService>().Count());
    }

    [Theory]
    [InlineData("finance", "raftqueue_finance_outbox")]
    [InlineData(null, "raftqueue_outbox_2")]
    public async Task EachOutboxHasAHealthCheck(string? secondClient, string secondName)
    {
        using IHost host = Build("Database=finance", secondClient);
        HealthReport report = await host
            .Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name is "raftqueue_outbox" || check.Name == secondName);
        Assert.Equal([HealthStatus.Unhealthy, HealthStatus.Unhealthy], report.Entries.Values.Select(entry => entry.Status));
    }

    /// <summary>With a database for each tenant, the relay would leave the jobs of all but one in their tables.</summary>
    [Fact]
    public void TheRelayRejectsAScopedDataSource()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddRaftQueue("http://127.0.0.1:1").AddRaftQueueOutbox();
        builder.Services.AddScoped<DbDataSource>(_ => new Database(Shop));
        using IHost host = builder.Build();
        var error = Assert.Throws<InvalidOperationException>(host.Services.GetServices<IHostedService>);
        Assert.Contains("DbDataSource is scoped", error.Message, StringComparison.Ordinal);
    }

    /// <summary>The client's <see cref="JobOutbox"/> could write to only one of them.</summary>
    [Fact]
    public void OneClientCannotHaveTwoSchemas() =>
        Assert.Throws<InvalidOperationException>(() =>
            new ServiceCollection()
                .AddRaftQueueOutbox(options => options.Schema = "shop")
                .AddRaftQueueOutbox(options => options.DisableRelay = true)
        );

    private static IHost Build(string secondDatabase, string? secondClient)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration["ConnectionStrings:queue"] = "http://127.0.0.1:1";
        builder.Configuration["ConnectionStrings:finance"] = "http://127.0.0.1:2";
        builder.AddRaftQueueClient("queue").AddKeyedRaftQueueClient("finance");
        builder.Services.AddSingleton<DbDataSource>(_ => new Database(Shop)).AddRaftQueueOutbox();
        builder.Services.AddRaftQueueOutbox(_ => new Database(secondDatabase), options => options.ClientName = secondClient);
        return builder.Build();
    }

    private sealed class Database(string connectionString) : DbDataSource
    {
        public override string ConnectionString => connectionString;

        protected override DbConnection CreateDbConnection() => throw new IOException("The database is unreachable.");
    }
}
