using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Client.Tests;

/// <summary>Tests that what handlers and their dependencies write to <see cref="ILogger"/> reaches the right job.</summary>
public sealed class LoggerCaptureTests
{
    /// <summary>A singleton that logs only once both jobs are running.</summary>
    public sealed class Gateway(ILogger<Gateway> logger)
    {
        private readonly TaskCompletionSource _bothRunning = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _callers;

        public async Task CallAsync(int order)
        {
            if (Interlocked.Increment(ref _callers) == 2)
                _bothRunning.SetResult();
            await _bothRunning.Task;
            logger.LogError(new FormatException("declined"), "Order {Order} failed", order);
        }
    }

    public sealed class Handler(Gateway gateway, ILogger<Handler> logger) : IJobHandler<int>
    {
        public Task HandleAsync(int job, JobContext context, CancellationToken cancellationToken)
        {
            logger.LogDebug("Details");
            logger.LogInformation("Charging order {Order}", job);
            return Task.Run(() => gateway.CallAsync(job), cancellationToken);
        }
    }

    [Theory]
    [InlineData(null, 2)]
    [InlineData("Debug", 3)]
    [InlineData("Error", 1)]
    [InlineData("None", 0)]
    public async Task EachJobGetsItsOwnLinesAtTheConfiguredLevel(string? level, int lineCount)
    {
        var queue = new FakeQueue("1", "2") { RemainingMs = 3_600_000 };
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration.AddInMemoryCollection(level is null ? [] : [new("Logging:RaftQueue:LogLevel:Default", level)]);
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        builder.Services.AddSingleton<Gateway>();
        builder.Services.AddRaftQueue(_ => queue.Servers.Options());
        builder.Services.AddJobHandler<int, Handler>("q", options => options.Customize = worker =>
            {
                worker.StopWhenEmpty = true;
                worker.ExtendInterval = worker.ProgressInterval = TimeSpan.FromHours(1);
            });
        using IHost host = builder.Build();
        await host.StartAsync();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (queue.Calls("ack").Count < 2)
            await Task.Delay(5, timeout.Token);
        await host.StopAsync();

        foreach (int order in new[] { 1, 2 })
        {
            string[] all =
            [
                "debug Details",
                $" Charging order {order}",
                $"error Order {order} failed\nSystem.FormatException: declined",
            ];
            Assert.Equal(
                all[^lineCount..],
                WorkerLogTests.Lines(queue.Calls("ack").Single(ack => ack.GetProperty("token").GetString() == $"t{order}"))
            );
        }
    }
}
