using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Client.Tests;

/// <summary>What the start of an application changes in a cluster, and what it keeps.</summary>
[Trait("Category", "Long")]
public sealed class DeclaredSettingsTests : DeclarationFixture
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AStopBetweenTheReadAndTheWriteOfALimitIsKept(bool exists)
    {
        await StartNodeAsync();
        if (exists)
            await Cluster.PutLimitAsync("bank", new() { Concurrency = 1 });
        int writes = 0;
        BeforeRequest = request =>
            request == "PUT /v1/limits/bank" && writes++ == 0
                ? Cluster.PutLimitAsync("bank", new() { Concurrency = 0 })
                : Task.CompletedTask;

        await UntilStoredAsync(
            await StartAsync(services => services.AddJobLimit("bank", new() { Concurrency = 2, Rate = OnePerHour }))
        );

        LimitInfo? limit = await Cluster.GetLimitAsync("bank");
        Assert.Equal((0, OnePerHour), (limit!.Concurrency, limit.Rate));
        Assert.Empty(Log.From(LogLevel.Error));
    }

    [Fact]
    public async Task ALimitIsStoredOnceTheClusterVersionHasRisen()
    {
        await StartNodeAsync(clusterVersion: 4);
        IHost host = await StartAsync(services => services.AddJobLimit("bank", new() { Concurrency = 2 }));
        await UntilLoggedAsync("cluster version 5");
        Assert.Null(await Cluster.GetLimitAsync("bank"));

        await Cluster.UpgradeClusterAsync();
        await UntilStoredAsync(host);
        Assert.Equal(2, (await Cluster.GetLimitAsync("bank"))!.Concurrency);
    }

    [Fact]
    public async Task ARestartKeepsWhatAnOperatorStoppedOrAdded()
    {
        await StartNodeAsync();
        await Cluster.PutLimitAsync("stopped", new() { Concurrency = 0 });
        await Cluster.PutLimitAsync(
            "tuned",
            new()
            {
                Concurrency = 9,
                Rate = OnePerHour,
                Scope = LimitScope.Shard,
            }
        );
        await Cluster.PutQueueAsync(
            "mail",
            new()
            {
                Concurrency = 9,
                MaxJobs = 7,
                Defaults = new() { Priority = 8 },
            }
        );
        await Cluster.PauseQueueAsync("mail");

        await UntilStoredAsync(
            await StartAsync(services =>
                services
                    .AddJobLimit("stopped", new() { Concurrency = 2, Rate = OnePerHour })
                    .AddJobLimit("tuned", new() { Concurrency = 2 })
                    .AddJobQueue(
                        "mail",
                        new()
                        {
                            Concurrency = 2,
                            Defaults = new() { MaxAttempts = 3 },
                        }
                    )
            )
        );

        Assert.Equal(
            [("stopped", 0, OnePerHour, LimitScope.Cluster), ("tuned", 2, OnePerHour, LimitScope.Shard)],
            (await Cluster.GetLimitsAsync()).Select(limit => (limit.Name, limit.Concurrency, limit.Rate!, limit.Scope))
        );
        Assert.True(
            await Cluster.GetQueueAsync("mail")
                is { Paused: true, Settings: { Concurrency: 2, MaxJobs: 7, Defaults: { Priority: 8, MaxAttempts: 3 } } }
        );
        await UntilLoggedAsync("The limit stopped keeps its concurrency of 0");
    }

    [Fact]
    public async Task AnUnchangedLimitIsNotWrittenAndKeepsItsBurst()
    {
        await StartNodeAsync();
        var rate = new QueueRate(100, TimeSpan.FromMinutes(1));
        await Cluster.PutLimitAsync("bank", new() { Concurrency = 2, Rate = rate with { Burst = 50 } });
        await UntilStoredAsync(
            await StartAsync(services => services.AddJobLimit("bank", new() { Concurrency = 2, Rate = rate }))
        );
        Assert.Equal(["GET /v1/limits/bank"], Requests);
    }

    [Fact]
    public async Task ANewLimitDoesNotLiftTheStopOfItsPattern()
    {
        await StartNodeAsync();
        await Cluster.PutLimitAsync("customer:*", new() { Concurrency = 0, Rate = OnePerHour });
        await UntilStoredAsync(await StartAsync(services => services.AddJobLimit("customer:42", new() { Concurrency = 5 })));
        LimitInfo? limit = await Cluster.GetLimitAsync("customer:42");
        Assert.Equal((0, OnePerHour), (limit!.Concurrency, limit.Rate));
    }

    [Fact]
    public async Task InstancesThatStartTogetherStoreTheSameLimits()
    {
        await StartNodeAsync();
        List<IHost> hosts = [];
        for (int i = 0; i < 4; i++)
        {
            hosts.Add(
                await BuildAsync(services =>
                    services.AddJobLimit("user:1", new() { Concurrency = 5 }).AddJobLimit("user:*", new() { Rate = OnePerHour })
                )
            );
        }

        await Task.WhenAll(hosts.Select(host => host.StartAsync()));
        await Task.WhenAll(hosts.Select(UntilStoredAsync));
        Assert.Equal(
            [("user:*", null, OnePerHour), ("user:1", 5, OnePerHour)],
            (await Cluster.GetLimitsAsync()).Select(limit => (limit.Name, limit.Concurrency, limit.Rate!))
        );
        Assert.Empty(Log.From(LogLevel.Error));
    }

    [Fact]
    public async Task AVersionThatFailsToStartChangesNothingEvenIfItEnqueues()
    {
        await StartNodeAsync();
        IHost host = await BuildAsync(services =>
            services
                .AddJobLimit("bank", new() { Concurrency = 1 })
                .AddJobQueue("mail", new() { Defaults = new() { MaxAttempts = 3 } })
                .AddHostedService<FailingSeeder>()
        );
        await Assert.ThrowsAsync<IOException>(() => host.StartAsync());
        await host.StopAsync();
        Assert.Equal(["POST /v1/queues/mail/jobs"], Requests);
        await UntilLoggedAsync("The declared settings of queue mail are not stored yet");
    }

    [Fact]
    public async Task AnApplicationDeclaresToItsEmbeddedNode()
    {
        await StartNodeAsync(services =>
            services
                .AddJobLimit("bank", new() { Concurrency = 1 })
                .AddJobQueue(
                    "mail",
                    new()
                    {
                        Defaults = new() { MaxAttempts = 3, Limits = ["bank"] },
                    }
                )
                .AddJobHandler<int, Recorder<int>>("mail")
        );
        await Operator.EnqueueAsync("mail", 1);
        await Eventually.TrueAsync(() => !Handled.IsEmpty);
        Assert.Equal(3, Handled.Single().MaxAttempts);
        Assert.Equal(1, (await Cluster.GetLimitAsync("bank"))!.Concurrency);
    }

    private sealed class FailingSeeder(IRaftQueueClient client) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await client.EnqueueAsync("mail", 1, cancellationToken);
            throw new IOException("The port is in use.");
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
