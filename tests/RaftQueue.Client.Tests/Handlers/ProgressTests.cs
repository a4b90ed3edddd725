using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests;

public sealed class ProgressTests
{
    /// <summary>Always fails. The second attempt finishes a new step, and the third moves the cursor.</summary>
    public sealed class ImportHandler : IJobHandler<string>
    {
        public async Task HandleAsync(string job, JobContext context, CancellationToken cancellationToken)
        {
            context.ThenIfDead("apologies", context.Attempt, new() { Delay = TimeSpan.FromDays(1) });
            await context.StepAsync($"step {Math.Min(context.Attempt, 2)}", () => Task.FromResult(0));
            context.Cursor("row", 0).Advance(context.Attempt < 3 ? 0 : 1);
            context.Outcome = JobOutcome.Failed("database down", TimeSpan.Zero);
        }
    }

    [Fact]
    public async Task AJobSurvivesWhileItProgressesAndOnlyItsDeathHasFollowUps()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddJobHandler<string, ImportHandler>("imports")
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("imports", "rows.csv", new() { MaxAttempts = 2 });

        Assert.Equal(4, await queue.RunDueJobsAsync());

        Assert.Equal((JobState.Dead, 2, 4), (queue.Jobs[0].State, queue.Jobs[0].Failures, queue.Jobs[0].AttemptLimit));
        Assert.Equal("4", Assert.Single(queue.Jobs.Skip(1)).Payload?.Text);
    }
}
