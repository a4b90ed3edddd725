using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;
using RaftQueue.Testing;
using Xunit;

namespace Orders.Tests;

/// <summary>Each test starts the whole application with its own queue and clock.</summary>
public sealed class OrderTests : IDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly WebApplicationFactory<Program> _factory = new();
    private readonly HttpClient _http;
    private readonly TestQueue _queue;

    public OrderTests()
    {
        WebApplicationFactory<Program> app = _factory.WithWebHostBuilder(host =>
            host.ConfigureLogging(logging => logging.ClearProviders())
                .ConfigureTestServices(services => services.AddSingleton<TimeProvider>(_clock).AddTestQueue())
        );
        _http = app.CreateClient();
        _queue = app.Services.GetRequiredService<TestQueue>();
    }

    public void Dispose() => _factory.Dispose();

    [Fact]
    public async Task AnOrderShipsAnHourAfterItWasPacked()
    {
        await OrderAsync(new Order(7, 20));
        Assert.Equal(2, await _queue.RunDueJobsAsync());
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal(1, await _queue.RunDueJobsAsync());
        Assert.Equal("tracking-7", _queue.Jobs[^1].Result?.To<string>());
    }

    [Fact]
    public async Task TheBankReceivesTwoPaymentsPerSecond()
    {
        for (int id = 1; id <= 3; id++)
            await OrderAsync(new Order(id, 20));
        await _queue.RunDueJobsAsync();
        Assert.Equal(2, _queue.Payloads<Order>("parcels").Count);
        _clock.Advance(TimeSpan.FromSeconds(2));
        await _queue.RunDueJobsAsync();
        Assert.Equal(3, _queue.Payloads<Order>("parcels").Count);
    }

    [Fact]
    public async Task ADeclinedOrderIsSetAside()
    {
        await OrderAsync(new Order(7, 5000));
        await _queue.RunDueJobsAsync();
        Assert.Equal([(7, 5000m)], _queue.Payloads<Order>("declined").Select(order => (order.Id, order.Amount)));
        Assert.Empty(_queue.Payloads<Order>("parcels"));
    }

    [Fact]
    public async Task ACancelledOrderIsNotPaid()
    {
        await _http.DeleteAsync($"/payments/{await OrderAsync(new Order(7, 20))}");
        Assert.Equal(0, await _queue.RunDueJobsAsync());
        Assert.Equal(JobState.Cancelled, Assert.Single(_queue.Jobs).State);
    }

    [Fact]
    public async Task TheApplicationIsHealthy() => Assert.Equal("Healthy", await _http.GetStringAsync("/healthz"));

    private async Task<string?> OrderAsync(Order order)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync("/orders", order);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<string>();
    }
}
