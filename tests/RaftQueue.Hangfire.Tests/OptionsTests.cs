using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class OptionsTests(Cluster cluster)
{
    [Theory]
    [InlineData("WorkerCount", "0")]
    [InlineData("LeaseDuration", "13:00:00")]
    [InlineData("WorkerCont", "5")]
    public async Task AnInvalidSettingStopsTheHost(string key, string value)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration[$"RaftQueue:Hangfire:{key}"] = value;
        var error = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            App.StartAsync(builder, services =>
                services.AddHangfire(config => config.UseRaftQueueStorage(cluster.Options)).AddRaftQueueHangfireServer()
            )
        );
        Assert.Contains(key, error.Message, StringComparison.Ordinal);
    }
}
