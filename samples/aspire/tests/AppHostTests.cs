using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.Testing;
using Xunit;

namespace AppHost.Tests;

/// <summary>Runs the AppHost. <c>raftqueue</c> must be on the PATH.</summary>
public sealed class AppHostTests : IDisposable
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("raftqueue-aspire-");
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(10));

    public void Dispose()
    {
        _timeout.Dispose();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task AnExportCompletesAndSurvivesARestartOnOtherPorts()
    {
        Uri? export = null;
        string firstAddress = await RunAsync(async web =>
        {
            using HttpResponseMessage accepted = await web.PostAsJsonAsync("/exports", new { Customer = 7 }, _timeout.Token);
            export = accepted.EnsureSuccessStatusCode().Headers.Location;
            while ((string?)(await GetAsync(web, export))["state"] != "Succeeded")
                await Task.Delay(100, _timeout.Token);
        });

        // Aspire chooses the ports at random, so it may happen to choose the same one again.
        string address;
        do
        {
            address = await RunAsync(async web =>
                Assert.Equal("customer-7.csv", (string?)(await GetAsync(web, export))["result"]?["file"])
            );
        } while (address == firstAddress);
    }

    private async Task<JsonNode> GetAsync(HttpClient client, Uri? path) =>
        (await client.GetFromJsonAsync<JsonNode>(path, _timeout.Token))!;

    /// <summary>Starts the application, uses it and stops it. Returns the address that the node reported for itself.</summary>
    private async Task<string> RunAsync(Func<HttpClient, Task> use)
    {
        await using IDistributedApplicationTestingBuilder builder =
            await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(
                [$"QueueData={_data.FullName}"],
                _timeout.Token
            );
        await using DistributedApplication app = await builder.BuildAsync(_timeout.Token);
        await app.StartAsync(_timeout.Token);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("exports", _timeout.Token);
        using HttpClient web = app.CreateHttpClient("exports", "http");
        await use(web);

        using HttpClient node = app.CreateHttpClient("queue", "http");
        JsonNode cluster = await GetAsync(node, new Uri("/v1/cluster", UriKind.Relative));
        await app.StopAsync(_timeout.Token);
        return (string)cluster["shards"]![0]!["members"]![0]!["http"]!;
    }
}
