using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Testing;

namespace RaftQueue.Client.Tests;

/// <summary>The providers do not validate scopes, as in the Production environment.</summary>
public sealed class MiddlewareLifetimeTests
{
    private readonly List<string> _events = [];
    private readonly IServiceCollection _services;

    public MiddlewareLifetimeTests() =>
        _services = new ServiceCollection()
            .AddLogging()
            .AddSingleton(_events)
            .AddScoped<Tenant>()
            .AddScoped<Database>()
            .AddTransient<Repository>()
            .AddJobHandler<int, Handler>("q")
            .AddSingleton<IJobMiddleware, SetTenant>();

    [Theory]
    [InlineData(ServiceLifetime.Scoped, false)]
    [InlineData(ServiceLifetime.Scoped, true)]
    [InlineData(ServiceLifetime.Transient, false)]
    public async Task MiddlewareIsCreatedInTheJobsScopeWhenItsTurnComes(ServiceLifetime lifetime, bool usesFactory)
    {
        _services.Add(
            usesFactory
                ? new(typeof(IJobMiddleware), scope => new Save(scope.GetRequiredService<Database>(), _events), lifetime)
                : new(typeof(IJobMiddleware), typeof(Save), lifetime)
        );
        await RunTwoJobsAsync();
        Assert.Equal(["saved 1 for tenant-1", "disposed", "saved 2 for tenant-2", "disposed"], _events);
    }

    [Fact]
    public async Task TransientMiddlewareWithoutScopedServicesWrapsEnqueues()
    {
        _services.AddTransient<IJobMiddleware, Stamp<List<string>>>().AddScoped<IJobMiddleware, Save>();
        Assert.All(await RunTwoJobsAsync(), job => Assert.Contains("stamp", job.Headers));
    }

    [Theory]
    [InlineData(ServiceLifetime.Scoped, typeof(Stamp<List<string>>), "implements EnqueueAsync, but is scoped")]
    [InlineData(ServiceLifetime.Transient, typeof(Stamp<Repository>), "implements EnqueueAsync, but uses the scoped")]
    [InlineData(ServiceLifetime.Transient, typeof(Stamp<IEnumerable<Tenant>>), "implements EnqueueAsync, but uses the scoped")]
    [InlineData(ServiceLifetime.Singleton, typeof(Stamp<Tenant>), "implements EnqueueAsync, but uses the scoped")]
    [InlineData(ServiceLifetime.Singleton, typeof(Save), "is a singleton, but uses the scoped")]
    public async Task MiddlewareThatWouldGetAnotherScopeIsRejected(ServiceLifetime lifetime, Type type, string expected)
    {
        _services.Add(new(typeof(IJobMiddleware), type, lifetime));
        await AssertRejectedAsync(expected);
        if (lifetime == ServiceLifetime.Singleton)
            return; // A singleton's factory may pass instances of its own.
        _services.Remove(_services.Single(service => service.ImplementationType == type));
        _services.Add(new(typeof(IJobMiddleware), scope => ActivatorUtilities.CreateInstance(scope, type), lifetime));
        await AssertRejectedAsync(expected);
    }

    [Fact]
    public async Task ABatchHandlerCannotShareAScopedServiceWithMiddleware()
    {
        _services.AddScoped<IJobMiddleware, Save>().AddBatchJobHandler<int, Handler>("batches");
        await AssertRejectedAsync("would get different instances of the scoped");
    }

    private async Task AssertRejectedAsync(string expected)
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(RunTwoJobsAsync);
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    private async Task<JobInfo[]> RunTwoJobsAsync()
    {
        await using ServiceProvider provider = _services.AddTestQueue().BuildServiceProvider();
        TestQueue queue = provider.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueManyAsync("q", [1, 2]);
        _events.Clear();
        Assert.Equal(2, await queue.RunDueJobsAsync());
        return [.. queue.Jobs];
    }

    private sealed class Tenant
    {
        public string? Name { get; set; }
    }

    /// <summary>Like many a DbContext, this class reads the tenant in its constructor.</summary>
    private sealed class Database(Tenant tenant) : List<int>
    {
        public string? Owner { get; } = tenant.Name;
    }

    private sealed record Repository(Database Database);

    private sealed class Handler(Repository repository) : IJobHandler<int>, IBatchJobHandler<int>
    {
        public Task HandleAsync(int job, JobContext context, CancellationToken cancellationToken)
        {
            repository.Database.Add(job);
            return Task.CompletedTask;
        }

        public Task HandleAsync(IReadOnlyList<BatchJob<int>> jobs, CancellationToken cancellationToken) =>
            Task.WhenAll(jobs.Select(job => HandleAsync(job.Payload, job.Context, cancellationToken)));
    }

    private sealed class SetTenant : IJobMiddleware
    {
        private int _calls;

        public Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            context.Services.GetRequiredService<Tenant>().Name = $"tenant-{++_calls}";
            return next();
        }
    }

    private sealed class Save(Database database, List<string> events) : IJobMiddleware, IDisposable
    {
        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            await next();
            events.AddRange(database.Select(row => $"saved {row} for {database.Owner}"));
        }

        public void Dispose() => events.Add("disposed");
    }

    private sealed class Stamp<T>(T service) : IJobMiddleware
    {
        Task IJobMiddleware.EnqueueAsync(EnqueueContext context, Func<Task> next)
        {
            context.SetHeader("stamp", $"{service}");
            return next();
        }
    }
}
