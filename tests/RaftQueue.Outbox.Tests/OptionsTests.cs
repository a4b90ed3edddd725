using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace RaftQueue.Outbox.Tests;

public sealed class OptionsTests
{
    [Fact]
    public async Task TheOutboxReadsItsSection()
    {
        using IHost host = Build(("Schema", "shop"), ("DisableRelay", "true"));
        await host.StartAsync(); // A relay would need a data source.
        Assert.Equal("shop", host.Services.GetRequiredService<JobOutbox>().Schema);
    }

    [Fact]
    public async Task AnUnknownOutboxSettingStopsTheHost()
    {
        using IHost host = Build(("Shema", "shop"));
        var error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
        Assert.Contains("RaftQueue:Outbox:Shema is not a setting", error.Message, StringComparison.Ordinal);
    }

    private static IHost Build(params (string Key, string? Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection(
            settings.Select(each => KeyValuePair.Create($"RaftQueue:Outbox:{each.Key}", each.Value))
        );
        builder.Services.AddRaftQueue("http://127.0.0.1:1").AddRaftQueueOutbox();
        return builder.Build();
    }
}
