using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Testing.Tests;

public sealed class MessageTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Fact]
    public async Task AContextReceivesItsMessagesAndThenTimesOutAtOnce()
    {
        var context = new TestJobContext();
        context.AddMessage("paid", new Purchase("card"));
        Assert.Equal(new Purchase("card"), (await context.ReceiveAsync<Purchase>("first", "paid", Day))!.Payload);
        Assert.Null(await context.ReceiveAsync<Purchase>("second", "paid", Day));
    }

    [Fact]
    public async Task AContextThatPollsSeesALaterMessage()
    {
        var first = new TestJobContext();
        await first.RunAsync(new PollingHandler(), new Purchase("poll"));
        var second = new TestJobContext(new() { ResumeState = first.ResumeState });
        second.AddMessage("paid", 7);
        await second.RunAsync(new PollingHandler(), new Purchase("poll"));
        Assert.Equal((true, true), (first.Outcome.IsRelease, second.Outcome.IsSuccess));
    }

    [Theory]
    [InlineData("plain", JobState.Succeeded)]
    [InlineData("race", JobState.Dead)]
    [InlineData("beside a step", JobState.Dead)]
    [InlineData("in a step", JobState.Dead)]
    [InlineData("another type", JobState.Dead)]
    public async Task ARejectedPatternFailsEvenIfItsMessagesExist(string pattern, JobState state)
    {
        await using ServiceProvider services = CreateServices();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        EnqueuedJob job = await queue.Client.EnqueueAsync("q", new Purchase(pattern));
        await queue.RunDueJobsAsync();
        Assert.Equal("paid", queue.Jobs[0].AwaitMessage?.Name);
        for (int i = 0; i < 3; i++)
            Assert.Equal(new(job.Id, i), await services.GetRequiredService<IJobMessageSender>().SendAsync(job.Id, "paid", i));
        await queue.RunDueJobsAsync();
        Assert.Equal(state, queue.Jobs[0].State);
    }

    [Fact]
    public async Task ATreeIsCancelled()
    {
        await using ServiceProvider services = CreateServices();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        EnqueuedJob job = await queue.Client.EnqueueAsync("q", new Purchase("parent"));
        await queue.Client.SendAsync(job.Id, "paid", 0);
        await queue.RunDueJobsAsync();
        await queue.Client.Administration.ChangeJobsAsync(new() { Tree = job.Id }, BulkAction.Cancel);
        Assert.Equal([JobState.Cancelled, JobState.Cancelled], queue.Jobs.Select(each => each.State));
    }

    private static ServiceProvider CreateServices() =>
        new ServiceCollection().AddLogging().AddJobHandler<Purchase, PurchaseHandler>("q").AddTestQueue().BuildServiceProvider();

    public sealed record Purchase(string Pattern);

    private sealed class PollingHandler : IJobHandler<Purchase>
    {
        public async Task HandleAsync(Purchase job, JobContext context, CancellationToken cancellationToken)
        {
            if (await context.ReceiveAsync<int>("poll", "paid", TimeSpan.Zero) is null)
                context.Outcome = JobOutcome.Release(Day);
        }
    }

    public sealed class PurchaseHandler : IJobHandler<Purchase>
    {
        public async Task HandleAsync(Purchase job, JobContext context, CancellationToken cancellationToken)
        {
            await ReceiveAsync("first");
            await (
                job.Pattern switch
                {
                    // The first call must be unable to finish before the second one, which would make them sequential.
                    "race" => Task.WhenAny(context.ReceiveAsync<int>("a", "missing", Day), ReceiveAsync("b")),
                    "beside a step" => ReceiveBesideAStepAsync(),
                    "in a step" => context.StepAsync("b", () => ReceiveAsync("a")),
                    "another type" => context.ReceiveAsync<Purchase>("a", "paid", Day),
                    "parent" => context.WaitForJobsAsync("children", [new Purchase("plain")]),
                    _ => ReceiveAsync("a"),
                }
            );

            Task ReceiveAsync(string name) => context.ReceiveAsync<int>(name, "paid", Day);

            Task ReceiveBesideAStepAsync()
            {
                var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Task both = Task.WhenAll(context.StepAsync("b", () => called.Task), ReceiveAsync("a"));
                called.SetResult();
                return both;
            }
        }
    }
}
