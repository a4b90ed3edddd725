namespace RaftQueue.Client.Tests;

/// <summary>Tests the failures that no retry can fix, and how a caller sees them.</summary>
public sealed class PermanentFailureTests : QueueFixture
{
    [Theory]
    [InlineData("exception", "card declined")]
    [InlineData("result", "The result was rejected")]
    [InlineData("reschedule", "The reschedule was rejected")]
    [InlineData("count", "A follow-up job was rejected")]
    [InlineData("payload", "cannot be serialized")]
    public async Task AJobDiesInItsFirstAttempt(string cause, string error)
    {
        Handle = (_, context, _) =>
        {
            if (cause == "payload")
                context.Then("next", new { Type = typeof(int) });
            for (int i = 0; cause == "count" && i < 1001; i++)
                context.Then("next", i);
            context.Outcome = cause switch
            {
                "exception" => throw new PermanentFailureException("card declined"),
                "result" => JobOutcome.Done(Oversized()),
                "reschedule" => JobOutcome.Reschedule(TimeSpan.FromDays(1), Oversized()),
                _ => JobOutcome.Done(),
            };
            return Task.CompletedTask;
        };
        await Client.EnqueueAsync("work", 1);
        await Queue.RunDueJobsAsync();
        Assert.Equal([JobState.Dead], States);
        Assert.Contains(error, Queue.Jobs[0].Error, StringComparison.Ordinal);
        Assert.True(Queue.Jobs[0].HasFailed);

        static JsonText Oversized() => JsonText.FromString(new string('x', 2 << 20));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AMovedJobHasFailedOnlyIfItDied(bool dies)
    {
        await Client.Administration.PutQueueAsync("work", new QueueSettings { DeadLetterQueue = "failed" });
        EnqueuedJob enqueued = await Client.EnqueueAsync("work", -1, new() { MaxAttempts = dies ? 1 : 2 });
        await Queue.RunDueJobsAsync();
        if (!dies)
            await Client.Administration.ChangeJobsAsync(
                new JobFilter { Queue = "work" },
                BulkAction.Move,
                new() { Destination = "failed" }
            );
        JobInfo job = (await Client.GetJobAsync(enqueued.Id))!;
        Assert.Equal((JobState.Cancelled, "failed", dies), (job.State, job.MovedTo?.Queue, job.HasFailed));
        Assert.Contains("negative", job.Error, StringComparison.Ordinal);
    }
}
