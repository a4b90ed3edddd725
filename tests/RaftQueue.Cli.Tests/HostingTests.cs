using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests a hosted .NET application with job handlers against three real nodes.</summary>
[Collection(OnSteadyCluster.Name)]
[Trait("Category", "Long")]
public sealed class HostingTests(SteadyCluster cluster)
{
    public sealed record Mail(string To, int Fails = 0);

    public sealed record Invoice(decimal Amount);

    /// <summary>Records what the handlers saw. Each host has its own instance.</summary>
    public sealed class Seen
    {
        public ConcurrentQueue<string> Jobs { get; } = new();

        public ConcurrentDictionary<Scoped, bool> Scopes { get; } = new();

        public TaskCompletionSource Started { get; } = new();
    }

    public sealed class Scoped;

    public sealed class MailHandler(Seen seen, Scoped scoped) : IJobHandler<Mail>
    {
        public async Task HandleAsync(Mail job, JobContext context, CancellationToken cancellationToken)
        {
            seen.Scopes[scoped] = true;
            if (context.Attempt <= job.Fails)
                throw new InvalidOperationException("mailbox full");
            if (job.To == "noname")
                context.Outcome = JobOutcome.Dead("no such address");
            if (job.To == "slow")
            {
                seen.Started.SetResult();
                await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
            }

            seen.Jobs.Enqueue($"{job.To} {context.Attempt}");
        }
    }

    public sealed class InvoiceHandler(Seen seen) : IJobHandler<Invoice>
    {
        public Task HandleAsync(Invoice job, JobContext context, CancellationToken cancellationToken)
        {
            seen.Jobs.Enqueue($"invoice {job.Amount}");
            context.Outcome = JobOutcome.Done(JsonText.From(new { paid = job.Amount }));
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task EachJobReachesItsHandlerInItsOwnScope()
    {
        using IHost host = Build("objects", TimeSpan.FromSeconds(30));
        await host.StartAsync();
        RaftQueueClient client = host.Services.GetRequiredService<RaftQueueClient>();
        var quickly = new EnqueueOptions { Retry = new RetryOptions { Base = TimeSpan.FromMilliseconds(1) } };
        EnqueuedJob[] jobs =
        [
            await client.EnqueueAsync("objects", new Mail("ada")),
            await client.EnqueueAsync("objects", new Mail("grace", Fails: 1), quickly),
            await client.EnqueueAsync("objects", new Invoice(12.50m)),
            await client.EnqueueAsync("objects", new Mail("noname")),
        ];
        JobInfo?[] done = await Task.WhenAll(jobs.Select(job => client.WaitForJobAsync(job.Id, TimeSpan.FromSeconds(60))));
        Assert.Equal([JobState.Succeeded, JobState.Succeeded, JobState.Succeeded, JobState.Dead], done.Select(job => job!.State));
        Assert.Equal("""{"paid":12.50}""", done[2]!.Result!.Value.Text);
        Assert.Equal("no such address", done[3]!.Error);
        Seen seen = host.Services.GetRequiredService<Seen>();
        Assert.Equal(["ada 1", "grace 2", "invoice 12.50", "noname 1"], seen.Jobs.Order());
        Assert.Equal(4, seen.Scopes.Count);
        await host.StopAsync();
    }

    [Fact]
    public async Task ARunningJobIsReleasedWhenTheHostStops()
    {
        using IHost host = Build("ends", TimeSpan.FromSeconds(8));
        await host.StartAsync();
        RaftQueueClient client = host.Services.GetRequiredService<RaftQueueClient>();
        EnqueuedJob job = await client.EnqueueAsync("ends", new Mail("slow"));
        await host.Services.GetRequiredService<Seen>().Started.Task.WaitAsync(Run.DefaultTimeout);
        await host.StopAsync();
        using var after = new RaftQueueClient(cluster.Http(2));
        JobInfo? found = await after.GetJobAsync(job.Id);
        Assert.Equal((JobState.Ready, 0), (found!.State, found.Attempt));
    }

    [Fact]
    public async Task TheHealthCheckReportsWhetherTheClusterIsReachable()
    {
        using IHost host = Build("health", TimeSpan.FromSeconds(30));
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Healthy, report.Status);
        using IHost lost = Build("health", TimeSpan.FromSeconds(30), new Uri("http://127.0.0.1:1/"));
        report = await lost.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, report.Status);
    }

    private IHost Build(string queue, TimeSpan shutdownTimeout, Uri? server = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddSingleton<Seen>().AddScoped<Scoped>();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = shutdownTimeout);
        builder.Services.AddRaftQueue(_ => new RaftQueueClientOptions
        {
            Servers = [server ?? cluster.Http(1)],
            MaxRetryDuration = TimeSpan.FromSeconds(server is null ? 30 : 0),
        });
        builder.Services.AddJobHandler<Mail, MailHandler>(queue, options => options.Concurrency = 4);
        builder.Services.AddJobHandler<Invoice, InvoiceHandler>(queue);
        builder.Services.AddHealthChecks().AddRaftQueue();
        return builder.Build();
    }
}
