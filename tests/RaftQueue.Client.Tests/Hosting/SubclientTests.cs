using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>The ways to obtain the administration and lease clients, and who owns their connections.</summary>
public sealed class SubclientTests
{
    [Fact]
    public async Task DisposingASharedClientKeepsTheConnectionsOpen()
    {
        var servers = new FakeServers(_ => FakeServers.Json(204, ""));
        using RaftQueueClient client = servers.Client();
        client.Administration.Dispose();
        client.Leases.Dispose();
        Assert.True(await client.DeleteScheduleAsync("digest"));
    }

    [Fact]
    public async Task ClientsThatAreCreatedFromOptionsOwnTheirConnections()
    {
        var servers = new FakeServers(_ => FakeServers.Json(200, """{"queues":[],"jobs":[]}"""));
        var administration = new RaftQueueAdministrationClient(servers.Options());
        var leases = new RaftQueueLeaseClient(servers.Options());
        var request = new LeaseRequest(["mail"]);
        Assert.Empty(await administration.GetQueuesAsync());
        Assert.Empty(await leases.LeaseAsync(request));

        administration.Dispose();
        leases.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => administration.GetQueuesAsync());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => leases.LeaseAsync(request));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public async Task EachClientsAdministrationCanBeInjected(bool hasClients, bool hasTestQueue)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:queue"] = "http://127.0.0.1:1";
        builder.Configuration["ConnectionStrings:other"] = "http://127.0.0.1:2";
        if (hasClients)
        {
            builder.AddRaftQueueClient("queue");
            builder.AddKeyedRaftQueueClient("other");
        }

        if (hasTestQueue)
            builder.Services.AddTestQueue();
        await using ServiceProvider services = builder.Services.BuildServiceProvider();
        Assert.Same(
            services.GetRequiredService<RaftQueueClient>().Administration,
            services.GetService<RaftQueueAdministrationClient>()
        );
        Assert.Same(
            services.GetRequiredKeyedService<RaftQueueClient>("other").Administration,
            services.GetKeyedService<RaftQueueAdministrationClient>("other")
        );
    }
}
