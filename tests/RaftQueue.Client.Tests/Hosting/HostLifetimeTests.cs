using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Tests that workers and schedules follow the start and the stop of an application.</summary>
public sealed class HostLifetimeTests
{
    /// <summary>How long a test gives the worker to make a mistake. A slow machine can only hide the mistake.</summary>
    private static readonly TimeSpan Opportunity = TimeSpan.FromMilliseconds(300);

    private readonly FakeQueue _queue = new("1", "2");
    private readonly Neighbor _neighbor = new();
    private readonly Runs _runs = new();

    [Theory]
    [InlineData(nameof(Neighbor.StartAsync))]
    [InlineData(nameof(Neighbor.StartedAsync))]
    public async Task NothingIsLeasedOrScheduledBeforeTheApplicationHasStarted(string slowPhase)
    {
        _queue.Before = request => request.Method == "PUT" ? FakeServers.Json(200, """{"name":"tick","queue":"q"}""") : null;
        _neighbor.Phases[slowPhase] = async () =>
        {
            await Task.Delay(Opportunity);
            Assert.Empty(_queue.Servers.Requests);
        };
        _runs.Gate.SetResult();
        using IHost host = Build(services => services.AddJobSchedule("tick", 7, "@daily", options => options.Queue = "q"));
        await host.StartAsync();
        await Eventually.TrueAsync(() => _queue.Calls("ack").Count == 2);
        await Eventually.TrueAsync(() => _queue.Servers.Requests.Any(request => request.Method == "PUT"));
        await host.StopAsync();
    }

    [Fact]
    public async Task AnApplicationThatFailsToStartLeasesNothing()
    {
        _neighbor.Phases[nameof(Neighbor.StartAsync)] = () => throw new IOException("The port is in use.");
        using IHost host = Build();
        await Assert.ThrowsAsync<IOException>(() => host.StartAsync());
        await Task.Delay(Opportunity);
        await host.StopAsync();
        Assert.Empty(_queue.Servers.Requests);
    }

    [Fact]
    public async Task LeasingEndsAsSoonAsTheApplicationIsAskedToStop()
    {
        using IHost host = await StartWithARunningJobAsync();
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        _runs.Gate.SetResult();
        await Eventually.TrueAsync(() => _queue.Calls("ack").Count > 0);
        await Task.Delay(Opportunity);
        Assert.Equal([1], _runs.Started);
        await host.StopAsync();
    }

    [Fact]
    public async Task ACallbackThatBlocksTheStopDoesNotKeepTheWorkerLeasing()
    {
        using IHost host = await StartWithARunningJobAsync(shutdownTimeout: TimeSpan.FromMilliseconds(200));
        IHostApplicationLifetime application = host.Services.GetRequiredService<IHostApplicationLifetime>();
        Task released = Eventually.TrueAsync(() => _queue.Calls("release").Count == 1);
        application.ApplicationStopping.Register(() => SpinWait.SpinUntil(() => released.IsCompleted));
        await Task.Run(application.StopApplication);
        await released;
        Assert.Equal([1], _runs.Started);
        await host.StopAsync();
    }

    [Fact]
    public async Task AHandlerThatWrapsItsCancellationUsesNoAttempt()
    {
        _runs.Handle = cancellationToken =>
            Task.Delay(Timeout.Infinite, cancellationToken)
                .ContinueWith(_ => throw new IOException("The upload was aborted."), TaskScheduler.Default);
        using IHost host = await StartWithARunningJobAsync(shutdownTimeout: TimeSpan.FromMilliseconds(200));
        await host.StopAsync();
        await AssertReleasedAsync();
    }

    [Fact]
    public async Task AHandlerThatObservesTheApplicationsTokenUsesNoAttempt()
    {
        using IHost host = Build();
        CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _runs.Handle = _ => Task.Delay(Timeout.Infinite, stopping);
        await host.StartAsync();
        await Eventually.TrueAsync(() => !_runs.Started.IsEmpty);
        await host.StopAsync();
        await AssertReleasedAsync();
    }

    [Fact]
    public async Task AServiceThatStopsSlowlyDoesNotKeepAJobFromBeingReleased()
    {
        _neighbor.Phases[nameof(Neighbor.StopAsync)] = () => Eventually.TrueAsync(() => _queue.Calls("release").Count == 1);
        using IHost host = await StartWithARunningJobAsync(shutdownTimeout: TimeSpan.FromMilliseconds(200));
        await host.StopAsync();
        Assert.Empty(_queue.Calls("nack"));
    }

    [Fact]
    public async Task OtherServicesStopAfterTheRunningJobs()
    {
        _neighbor.Phases[nameof(Neighbor.StopAsync)] = () => Task.FromResult(Assert.Single(_queue.Calls("ack")));
        using IHost host = await StartWithARunningJobAsync();
        Task stopping = host.StopAsync();
        await Task.Delay(Opportunity);
        _runs.Gate.SetResult();
        await stopping;
    }

    [Fact]
    public async Task WithoutAShutdownTimeoutAJobIsNotCancelled()
    {
        using IHost host = await StartWithARunningJobAsync(Timeout.InfiniteTimeSpan);
        Task stopping = host.StopAsync();
        await Task.Delay(Opportunity);
        _runs.Gate.SetResult();
        await stopping;
        Assert.Single(_queue.Calls("ack"));
    }

    [Fact]
    public void TheDefaultsEqualThoseOfTheOtherLanguages()
    {
        Assert.Equal(10, new WorkerOptions { Queues = ["q"] }.Concurrency);
        Assert.Equal(TimeSpan.FromSeconds(25), WorkerLifetime.GracePeriodWithin(new HostOptions().ShutdownTimeout));
    }

    [Fact]
    public async Task AHostThatIsDisposedWithoutAStopCancelsItsJobs()
    {
        IHost host = await StartWithARunningJobAsync();
        host.Dispose();
        await Eventually.TrueAsync(() => _runs.Tokens.Single().IsCancellationRequested);
    }

    [Fact]
    public async Task AnAbandonedHandlerIsNamedInTheLog()
    {
        using var log = new LogLines();
        _runs.Handle = _ => _runs.Gate.Task;
        using IHost host = Build(services =>
            services.AddSingleton<ILoggerProvider>(log).Configure<HostOptions>(options => options.ShutdownTimeout = Opportunity)
        );
        await host.StartAsync();
        await Eventually.TrueAsync(() => !_runs.Started.IsEmpty);
        await host.StopAsync();
        _runs.Gate.SetResult();
        Assert.Single(log.From(LogLevel.Warning), line => line.Text.Contains("q/job1 is abandoned", StringComparison.Ordinal));
    }

    [Fact]
    public async Task AFailedWorkerIsUnhealthyWhileItsLastJobRuns()
    {
        int calls = 0;
        _runs.Handle = token => Interlocked.Increment(ref calls) == 1 ? _runs.Gate.Task.WaitAsync(token) : Task.CompletedTask;
        var failure = new InvalidOperationException("A callback's bug");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(_runs).AddRaftQueue(_ => _queue.Servers.Options());
        builder.Services.AddJobHandler<int, Handler>("q", options => options.OnFinished = (_, _, _) => throw failure);
        using IHost host = builder.Build();
        await host.StartAsync();
        var failing = host.Services.GetRequiredService<FailingQueues>();
        await Eventually.TrueAsync(() => failing.GetValueOrDefault("q") == failure);
    }

    private async Task AssertReleasedAsync()
    {
        await Eventually.TrueAsync(() => _queue.Calls("release").Count + _queue.Calls("nack").Count > 0);
        Assert.Empty(_queue.Calls("nack"));
    }

    private async Task<IHost> StartWithARunningJobAsync(TimeSpan? shutdownTimeout = null)
    {
        IHost host = Build(services =>
            services.Configure<HostOptions>(options => options.ShutdownTimeout = shutdownTimeout ?? TimeSpan.FromMinutes(5))
        );
        await host.StartAsync();
        await Eventually.TrueAsync(() => !_runs.Started.IsEmpty);
        return host;
    }

    /// <summary>The neighbor is registered last, so it starts last and stops first, as the web server does.</summary>
    private IHost Build(Action<IServiceCollection>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(_runs).AddRaftQueue(_ => _queue.Servers.Options());
        builder.Services.AddJobHandler<int, Handler>("q", options => (options.Concurrency, options.MaxPrefetch) = (1, 0));
        configure?.Invoke(builder.Services);
        builder.Services.AddSingleton<IHostedService>(_neighbor);
        return builder.Build();
    }

    private sealed class Runs
    {
        public ConcurrentQueue<int> Started { get; } = [];

        public ConcurrentQueue<CancellationToken> Tokens { get; } = [];

        /// <summary>Replaces the wait for the gate.</summary>
        public Func<CancellationToken, Task>? Handle { get; set; }

        public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Handler(Runs runs) : IJobHandler<int>
    {
        public Task HandleAsync(int job, JobContext context, CancellationToken cancellationToken)
        {
            runs.Tokens.Enqueue(cancellationToken);
            runs.Started.Enqueue(job);
            return runs.Handle?.Invoke(cancellationToken) ?? runs.Gate.Task.WaitAsync(cancellationToken);
        }
    }

    private sealed class Neighbor : IHostedLifecycleService
    {
        public Dictionary<string, Func<Task>> Phases { get; } = [];

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => RunAsync(nameof(StartAsync));

        public Task StartedAsync(CancellationToken cancellationToken) => RunAsync(nameof(StartedAsync));

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => RunAsync(nameof(StopAsync));

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        private Task RunAsync(string phase) => Phases.GetValueOrDefault(phase)?.Invoke() ?? Task.CompletedTask;
    }
}
