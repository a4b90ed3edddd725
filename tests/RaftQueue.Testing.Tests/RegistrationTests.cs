using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Named and keyed clients, and declared schedules, in the test queue.</summary>
public sealed class RegistrationTests
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    [JobOptions(Queue = "reports", MaxAttempts = 2)]
    public sealed record Report(int PageCount);

    [Fact]
    public async Task EachClientIsReplacedWithItsOwnQueue()
    {
        var json = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };
        HostApplicationBuilder builder = Builder();
        builder.AddRaftQueueClient("queue").AddKeyedRaftQueueClient("billing", options => options.JsonSerializerOptions = json);
        builder.Services.AddJobHandler<Report, ReportHandler>(options => options.ClientName = "billing");
        builder
            .Services.AddJobSchedule("daily", new Report(2), "@daily", options => options.ClientName = "billing")
            .AddTestQueue();
        using IHost host = builder.Build();
        await host.StartAsync();

        TestQueue billing = host.Services.GetRequiredKeyedService<TestQueue>("billing");
        await host.Services.GetRequiredKeyedService<RaftQueueClient>("billing").EnqueueAsync(new Report(1));
        await billing.Client.Administration.RunScheduleAsync("daily");
        Assert.Equal(2, await billing.RunDueJobsAsync());
        Assert.Equal([1, 2], billing.Payloads<Report>("reports").Select(report => report.PageCount));
        Assert.Equal(
            ["""{"page_count":1}""", """{"page_count":2}"""],
            billing.Jobs.Where(job => job.Queue == "direct").Select(job => job.Payload!.Value.Text)
        );

        TestQueue main = host.Services.GetRequiredService<TestQueue>();
        Assert.Empty(main.Jobs);
        Assert.Empty(await main.Client.Administration.GetSchedulesAsync());
        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal((HealthStatus.Healthy, 2), (health.Status, health.Entries.Count));
        await host.StopAsync();
    }

    [Fact]
    public async Task TheDefaultClientsJsonOptionsDoNotApplyToKeyedClients()
    {
        var snake = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };
        var kebab = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseLower };
        HostApplicationBuilder builder = Builder();
        builder
            .AddKeyedRaftQueueClient("billing", options => options.JsonSerializerOptions = kebab)
            .AddKeyedRaftQueueClient("plain");
        builder
            .Services.AddRaftQueue(_ => new RaftQueueClientOptions { Servers = [], JsonSerializerOptions = snake })
            .AddTestQueue(snake);
        using IHost host = builder.Build();
        List<string> payloads = [];
        foreach (string? key in (string?[])[null, "billing", "plain"])
        {
            TestQueue queue = host.Services.GetRequiredKeyedService<TestQueue>(key);
            await queue.Client.EnqueueAsync(new Report(1));
            payloads.Add(Assert.Single(queue.Jobs).Payload!.Value.Text);
        }

        Assert.Equal(["""{"page_count":1}""", """{"page-count":1}""", """{"pageCount":1}"""], payloads);
    }

    [Fact]
    public async Task TheTestQueueAlsoReplacesAClientThatIsRegisteredLater()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddTestQueue()
            .AddRaftQueue("http://a:1")
            .BuildServiceProvider();
        Assert.Same(services.GetRequiredService<TestQueue>().Client, services.GetRequiredService<RaftQueueClient>());
    }

    [Fact]
    public async Task ASchedulesIntervalStartsWithTheHost()
    {
        HostApplicationBuilder builder = Builder();
        builder.Services.AddJobSchedule("hourly", new Report(1), TimeSpan.FromHours(1));
        builder.Services.AddJobSchedule("tokyo", "text", "0 10 * * *", options =>
            (options.TimeZone, options.Queue) = ("Asia/Tokyo", "texts")
        );
        builder.Services.AddTestQueue();
        using IHost host = builder.Build();
        await host.StartAsync();
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal(
            [("hourly", "reports", 2), ("tokyo", "texts", 25)],
            host.Services.GetRequiredService<TestQueue>().Jobs.Select(job => (job.Schedule!, job.Queue, job.MaxAttempts)).Order()
        );
        await host.StopAsync();
    }

    [Fact]
    public async Task ARestartNeitherPostponesNorResumesASchedule()
    {
        await using ServiceProvider cluster = new ServiceCollection()
            .AddSingleton<TimeProvider>(_clock)
            .AddTestQueue()
            .BuildServiceProvider();
        RaftQueueClient client = cluster.GetRequiredService<RaftQueueClient>();
        DateTimeOffset start = _clock.GetUtcNow();
        await RunApplicationAsync(new Report(1));
        await client.Administration.PauseScheduleAsync("paused");
        _clock.Advance(TimeSpan.FromMinutes(40));
        await RunApplicationAsync(new Report(2));

        IReadOnlyList<ScheduleInfo> schedules = await client.Administration.GetSchedulesAsync();
        Assert.Equal([false, true], schedules.Select(schedule => schedule.Paused));
        Assert.Equal(start.AddHours(1), schedules[0].NextRuns[0]);
        Assert.All(schedules, schedule => Assert.Contains("\"pageCount\":2", schedule.Job?.Text, StringComparison.Ordinal));

        async Task RunApplicationAsync(Report report)
        {
            HostApplicationBuilder builder = Builder();
            builder.Services.AddSingleton(client);
            builder.Services.AddJobSchedule("hourly", report, TimeSpan.FromHours(1)).AddJobSchedule("paused", report, "@daily");
            using IHost host = builder.Build();
            await host.StartAsync();
            await host
                .Services.GetServices<IHostedService>()
                .OfType<BackgroundService>()
                .Single()
                .ExecuteTask!.WaitAsync(TimeSpan.FromMinutes(2));
            await host.StopAsync();
        }
    }

    [Fact]
    public async Task AnInvalidScheduleFailsTheTest()
    {
        IServiceCollection services = new ServiceCollection().AddJobSchedule("bad", new Report(1), "61 * * * *").AddTestQueue();
        Assert.Throws<InvalidOperationException>(() => services.AddJobSchedule("bad", new Report(1), "@daily"));
        Assert.Throws<ArgumentException>(() => services.AddJobSchedule("homeless", 1, "@daily"));
        await using ServiceProvider provider = services.BuildServiceProvider();
        var error = Assert.Throws<InvalidOperationException>(provider.GetRequiredService<TestQueue>);
        Assert.StartsWith("The schedule \"bad\" is invalid", error.Message, StringComparison.Ordinal);
        Assert.Contains("cron", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task APayloadTypeWithoutJsonMetadataStopsTheHost()
    {
        var json = new JsonSerializerOptions { TypeInfoResolver = JsonTypeInfoResolver.Combine() };
        HostApplicationBuilder builder = Builder();
        builder.Configuration["ConnectionStrings:queue"] = "http://127.0.0.1:1";
        builder
            .AddRaftQueueClient("queue", options => options.JsonSerializerOptions = json)
            .Services.AddJobHandler<Report, ReportHandler>();
        using IHost host = builder.Build();
        var error = await Assert.ThrowsAsync<NotSupportedException>(() => host.StartAsync());
        Assert.Contains("[JsonSerializable(typeof(Report))]", error.Message, StringComparison.Ordinal);
    }

    private HostApplicationBuilder Builder()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddSingleton<TimeProvider>(_clock);
        return builder;
    }

    private sealed class ReportHandler : IJobHandler<Report>
    {
        public async Task HandleAsync(Report job, JobContext context, CancellationToken cancellationToken)
        {
            var later = new EnqueueOptions { Delay = TimeSpan.FromHours(1) };
            await context.Client.EnqueueAsync("direct", job, later, cancellationToken);
        }
    }
}
