using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Registers the handlers of an assembly in one call.</summary>
public sealed class HandlerScanningTests
{
    private static readonly Assembly Shop = new FakeAssembly(typeof(Mail), typeof(NoOp<>), typeof(Mailer), typeof(Counter));

    [JobOptions(Queue = "mail")]
    public sealed record Mail;

    [JobOptions(Queue = "mail")]
    public sealed record Digest;

    public sealed record View;

    [Fact]
    public async Task EveryHandlerRunsInItsQueue()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddJobHandlers(Shop, "rest")
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueManyAsync<object>([new Mail(), new Digest()]);
        await queue.Client.EnqueueAsync("rest", new View());
        await queue.RunDueJobsAsync();
        Assert.Equal(3, queue.Jobs.Count(job => job.State == JobState.Succeeded));
    }

    [Fact]
    public void IndividualRegistrationsTakePrecedenceInEitherOrder()
    {
        using ServiceProvider services = new ServiceCollection()
            .AddBatchJobHandler<View, Counter>("views")
            .AddJobHandlers(Shop)
            .AddJobHandler<Digest, Mailer>("digests")
            .BuildServiceProvider();
        IReadOnlyList<JobHandlers> queues = JobHandlers.Of(services.GetServices<JobHandlers.Registration>());
        Assert.Equal([("views", 1), ("mail", 1), ("digests", 1)], queues.Select(queue => (queue.Queue, queue.Types.Count())));
    }

    [Fact]
    public void TheAssemblyConfiguresAWorkerOnceAndFirst()
    {
        using ServiceProvider services = new ServiceCollection()
            .AddJobHandler<int, NoOp<int>>("mail", options => options.Concurrency = 21)
            .AddJobHandlers(Shop, "rest", options => (options.Concurrency, options.MaxPrefetch) = (20, 3))
            .BuildServiceProvider();
        JobHandlers mail = JobHandlers.Of(services.GetServices<JobHandlers.Registration>())[0];
        WorkerOptions worker = WorkerOptionsFactory.Create(mail, services);
        Assert.Equal((21, 3), (worker.Concurrency, worker.MaxPrefetch));
    }

    [Fact]
    public void AHandlerWithoutAQueueAndAnAssemblyWithoutHandlersAreRejected()
    {
        var error = Assert.Throws<ArgumentException>(() => new ServiceCollection().AddJobHandlers(Shop));
        Assert.Contains("Counter has no queue", error.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => new ServiceCollection().AddJobHandlers(typeof(JobInfo).Assembly));
    }

    private sealed class FakeAssembly(params Type[] types) : Assembly
    {
        public override Type[] GetTypes() => types;
    }

    private class NoOp<T> : IJobHandler<T>
    {
        public Task HandleAsync(T job, JobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Mailer : NoOp<Mail>, IJobHandler<Digest>
    {
        public Task HandleAsync(Digest job, JobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Counter : IBatchJobHandler<View>
    {
        public Task HandleAsync(IReadOnlyList<BatchJob<View>> jobs, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
