using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests;

/// <summary>Tests which follow-up jobs a hosted handler enqueues for each possible outcome.</summary>
public sealed class FollowUpTests
{
    public sealed record Order(string Ending, string? Rejected = null);

    public sealed class OrderHandler : IJobHandler<Order>
    {
        private int _calls;

        public Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
        {
            EnqueueOptions Options(string queue) =>
                new() { Delay = TimeSpan.FromDays(1), DependsOn = job.Rejected == queue ? ["unknown"] : null };
            context.Then("parcels", "ship", Options("parcels"));
            context.ThenIfDead("apologies", "sorry", Options("apologies"));
            context.Outcome = job.Ending switch
            {
                "done" => JobOutcome.Done(),
                "again" => JobOutcome.Reschedule(TimeSpan.FromDays(1)),
                "hand back" => JobOutcome.Release(TimeSpan.FromDays(1)),
                "fail" => JobOutcome.Failed("bank down", TimeSpan.FromDays(1)),
                "dead" => JobOutcome.Dead("card declined"),
                "throw once" when _calls++ > 0 => JobOutcome.Done(),
                _ => throw new InvalidOperationException("bank down"),
            };
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Calls the handler up to <paramref name="calls"/> times. Only the last exception propagates, and only if
    /// <paramref name="rethrows"/> is set.
    /// </summary>
    private sealed class RetryMiddleware(int calls, bool rethrows) : IJobMiddleware
    {
        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            for (int call = 1; call <= calls; call++)
            {
                try
                {
                    await next();
                    return;
                }
                catch (InvalidOperationException exception) when (call < calls || !rethrows)
                {
                    context.Progress = JsonText.FromString(exception.Message);
                }
            }
        }
    }

    private sealed class RejectingMiddleware(string queue) : IJobMiddleware
    {
        public Task EnqueueAsync(EnqueueContext context, Func<Task> next) =>
            context.Queue == queue ? throw new InvalidOperationException("no tenant") : next();
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch;
    }

    [Theory]
    [InlineData("done", 1, JobState.Succeeded, "parcels")]
    [InlineData("again", 1, JobState.Scheduled, "parcels")]
    [InlineData("hand back", 1, JobState.Scheduled, "")]
    [InlineData("fail", 2, JobState.Scheduled, "")]
    [InlineData("throw", 2, JobState.Scheduled, "")]
    [InlineData("dead", 2, JobState.Dead, "apologies")]
    [InlineData("fail", 1, JobState.Dead, "apologies")]
    [InlineData("throw", 1, JobState.Dead, "apologies")]
    public async Task TheOutcomeSelectsTheFollowUps(string ending, int maxAttempts, JobState state, string queues)
    {
        (JobInfo job, string followUps) = await RunAsync(new Order(ending), maxAttempts);
        Assert.Equal((state, queues), (job.State, followUps));
    }

    [Theory]
    [InlineData(2, JobState.Scheduled, "")]
    [InlineData(1, JobState.Dead, "apologies")]
    public async Task AnInvalidFollowUpIsFatalButAMiddlewareErrorIsNot(int maxAttempts, JobState state, string queues)
    {
        (JobInfo job, string followUps) = await RunAsync(new Order("done", Rejected: "parcels"), maxAttempts);
        Assert.Equal((JobState.Dead, "apologies"), (job.State, followUps));
        (job, followUps) = await RunAsync(new Order("done"), maxAttempts, new RejectingMiddleware("parcels"));
        Assert.Equal((state, queues), (job.State, followUps));
    }

    [Fact]
    public async Task ARejectedFollowUpDoesNotReviveADeadJob()
    {
        (JobInfo job, string followUps) = await RunAsync(new Order("dead", Rejected: "apologies"), maxAttempts: 2);
        Assert.Equal((JobState.Dead, ""), (job.State, followUps));
        Assert.Matches("(?s)job_not_found.*card declined", job.Error);
        (job, followUps) = await RunAsync(new Order("dead"), maxAttempts: 2, new RejectingMiddleware("apologies"));
        Assert.Equal((JobState.Dead, ""), (job.State, followUps));
        Assert.Matches("(?s)no tenant.*card declined", job.Error);
    }

    [Theory]
    [InlineData("throw", 1, false, "")]
    [InlineData("throw once", 2, true, "parcels")]
    [InlineData("throw", 2, true, "apologies")]
    public async Task MiddlewareThatCatchesAnExceptionDoesNotKeepTheFollowUpsOfThatCall(
        string ending,
        int calls,
        bool rethrows,
        string queues
    ) =>
        Assert.Equal(queues, (await RunAsync(new Order(ending), maxAttempts: 1, new RetryMiddleware(calls, rethrows))).FollowUps);

    /// <summary>Runs one attempt. Returns the job, and the queues of its follow-up jobs.</summary>
    private static async Task<(JobInfo Job, string FollowUps)> RunAsync(
        Order order,
        int maxAttempts,
        IJobMiddleware? middleware = null
    )
    {
        IServiceCollection collection = new ServiceCollection().AddSingleton<TimeProvider, StoppedClock>();
        if (middleware is not null)
            collection.AddSingleton(middleware);
        await using ServiceProvider services = collection
            .AddJobHandler<Order, OrderHandler>("orders")
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("orders", order, new() { MaxAttempts = maxAttempts });
        Assert.Equal(1, await queue.RunDueJobsAsync());
        return (queue.Jobs[0], string.Join(' ', queue.Jobs.Skip(1).Select(job => job.Queue)));
    }
}
