using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>A Hangfire server in an application that declares the settings of its queue.</summary>
[Collection(HangfireCollection.Name)]
public sealed class DeclarationTests(Cluster cluster)
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task AServerWaitsForTheDeclaredSettingsOfItsQueue()
    {
        RaftQueueClientOptions options = await cluster.WithTokenAsync(new NewToken("no-operator", [TokenRole.Work], ["*"]));
        await using App app = await App.StartAsync(services =>
        {
            services.AddRaftQueue(_ => options).AddJobQueue("declared", new() { Concurrency = 1 });
            services.AddHangfire((provider, config) => config.UseRaftQueueStorage(provider));
            services.AddRaftQueueHangfireServer(server => App.Configure(server, "declared"));
        });
        await Eventually.TrueAsync(() => HasLogged("queue declared waits") || HasLogged("Processing queues"));
        Assert.False(HasLogged("Processing queues"));

        bool HasLogged(string text) => app.Log.Lines.Any(line => line.Text.Contains(text, StringComparison.Ordinal));
    }
}
