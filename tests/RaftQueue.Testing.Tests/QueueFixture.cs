using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>A test queue on a fake clock, whose queue <c>work</c> runs <see cref="Handle"/>.</summary>
public abstract class QueueFixture : IAsyncLifetime
{
    protected static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    protected QueueFixture(IJobMiddleware? middleware = null)
    {
        IServiceCollection services = new ServiceCollection()
            .AddLogging()
            .AddSingleton<TimeProvider>(Clock)
            .AddSingleton(new Handler(this))
            .AddJobHandler<int, Handler>("work");
        if (middleware is not null)
            services.AddSingleton(middleware);
        services.AddHealthChecks().AddRaftQueue();
        Services = services.AddTestQueue().BuildServiceProvider();
    }

    protected FakeTimeProvider Clock { get; } = new(Start);

    protected ServiceProvider Services { get; }

    protected TestQueue Queue => Services.GetRequiredService<TestQueue>();

    protected RaftQueueClient Client => Queue.Client;

    protected IEnumerable<JobState> States => Queue.Jobs.Select(job => job.State);

    /// <summary>Gets or sets the handler. By default, it fails for a negative payload.</summary>
    protected Func<int, JobContext, CancellationToken, Task> Handle { get; set; } =
        (number, _, _) => number < 0 ? throw new InvalidOperationException("negative") : Task.CompletedTask;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Services.DisposeAsync();

    private sealed class Handler(QueueFixture fixture) : IJobHandler<int>
    {
        public Task HandleAsync(int job, JobContext context, CancellationToken cancellationToken) =>
            fixture.Handle(job, context, cancellationToken);
    }
}
