using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Checks that the cluster's features work in an application's tests.</summary>
public sealed class FeatureTests : QueueFixture
{
    [Fact]
    public async Task ANegativeDelayMeansNow()
    {
        EnqueuedJob late = await Client.EnqueueAsync("work", 1, new() { Delay = TimeSpan.FromHours(-1) });
        await Client.ChangeAsync(late.Id, new() { Delay = TimeSpan.FromHours(-1) });
        await Assert.ThrowsAsync<RaftQueueException>(() =>
            Client.EnqueueAsync("work", 2, new() { Delay = Timeout.InfiniteTimeSpan })
        );
        Assert.Equal([JobState.Ready], States);
    }

    [Theory]
    [InlineData(1, "has succeeded")]
    [InlineData(-1, "is dead")]
    public async Task ALateCancellationNamesTheJobAndItsState(int payload, string state)
    {
        EnqueuedJob job = await Client.EnqueueAsync("work", payload, new() { MaxAttempts = 1 });
        await Queue.RunDueJobsAsync();
        var error = await Assert.ThrowsAsync<RaftQueueException>(() => Client.CancelAsync(job.Id));
        Assert.Contains($"Job {job.Id} {state}", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(LimitScope.Shard)]
    [InlineData(LimitScope.Cluster)]
    public async Task ARateLimitReleasesJobsAsTheClockAdvances(LimitScope scope)
    {
        await Client.Administration.PutLimitAsync(
            "bank",
            new() { Rate = new QueueRate(1, TimeSpan.FromMinutes(1)), Scope = scope }
        );
        await Client.EnqueueBatchAsync("work", [.. Enumerable.Repeat(NewJob.Of(1) with { Limits = ["bank"] }, 3)]);
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(0, await Queue.RunDueJobsAsync());
        Clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(1, await Queue.RunDueJobsAsync());
    }

    [Fact]
    public async Task QueueSettingsApply()
    {
        await Client.Administration.PutQueueAsync(
            "work",
            new QueueSettings
            {
                MaxJobs = 1,
                Defaults = new JobDefaults { MaxAttempts = 3 },
            }
        );
        await Client.EnqueueAsync("work", 1);
        RaftQueueException full = await Assert.ThrowsAsync<RaftQueueException>(() => Client.EnqueueAsync("work", 2));
        Assert.Equal(("queue_full", 3), (full.Code, Assert.Single(Queue.Jobs).MaxAttempts));
    }

    [Fact]
    public async Task ACancelledJobDoesNotRun()
    {
        await Client.CancelAsync((await Client.EnqueueAsync("work", 1)).Id);
        Assert.Equal(0, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Cancelled], States);
    }

    [Fact]
    public async Task CancellingARunningJobCancelsItsHandler()
    {
        Handle = async (_, context, token) =>
        {
            await Client.CancelAsync(context.Job.Id, CancellationToken.None);
            await Task.Delay(Timeout.Infinite, token);
        };
        await Client.EnqueueAsync("work", 1);
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Cancelled], States);
    }

    [Fact]
    public async Task CancellingTheRunReleasesItsJob()
    {
        using var cancellation = new CancellationTokenSource();
        Handle = async (_, _, token) =>
        {
            await cancellation.CancelAsync();
            await Task.Delay(Timeout.Infinite, token);
        };
        await Client.EnqueueAsync("work", 1);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Queue.RunDueJobsAsync(cancellation.Token));
        Assert.Equal([JobState.Ready], States);
    }

    [Fact]
    public async Task AFlowResumesWhenItsFailedStepIsRetried()
    {
        await Client.EnqueueWithContinuationAsync("work", [NewJob.Of(1), NewJob.Of(-1) with { MaxAttempts = 1 }], NewJob.Of(3));
        Assert.Equal(2, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Succeeded, JobState.Dead, JobState.Dead], States);
        Handle = (_, _, _) => Task.CompletedTask;
        await Client.RetryAsync(Queue.Jobs[1].Id);
        Assert.Equal(2, await Queue.RunDueJobsAsync());
        Assert.All(States, state => Assert.Equal(JobState.Succeeded, state));
    }

    [Fact]
    public async Task ABulkOperationIsCompleteBeforeTheNextCall()
    {
        for (int batch = 0; batch < 5; batch++)
            await Client.EnqueueBatchAsync("work", [.. Enumerable.Repeat(NewJob.Of(1), 1000)]);
        string operation = await Client.Administration.ChangeJobsAsync(new JobFilter { Queue = "work" }, BulkAction.Cancel);
        Assert.Equal(5000, (await Client.Administration.GetOperationAsync(operation))!.Changed);
    }

    [Fact]
    public async Task ADeadLetterQueueKeepsItsJobsUntilTheyAreMovedBack()
    {
        await Client.Administration.PutQueueAsync("work", new QueueSettings { DeadLetterQueue = "failed" });
        await Client.EnqueueAsync("work", -1, new() { MaxAttempts = 1 });
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal([-1], Queue.Payloads<int>("failed"));
        Handle = (_, _, _) => Task.CompletedTask;
        await Client.Administration.ChangeJobsAsync(
            new JobFilter { Queue = "failed" },
            BulkAction.Move,
            new() { Destination = "work" }
        );
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal(("work", JobState.Succeeded), (Queue.Jobs[^1].Queue, Queue.Jobs[^1].State));
    }

    [Fact]
    public async Task TheHealthCheckPasses() =>
        Assert.Equal(HealthStatus.Healthy, (await Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status);

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheStateSurvivesCheckpointsAndLargePayloads()
    {
        string payload = new('x', 500_000);
        for (int round = 0; round < 3; round++)
        {
            await Client.EnqueueAsync("large", payload);
            await Client.Administration.CheckpointClusterAsync();
        }

        using var backup = new MemoryStream();
        await Client.Administration.BackupClusterAsync(backup);
        Assert.Equal([payload, payload, payload], Queue.Payloads<string>("large"));
        Assert.NotEqual(0, backup.Length);
    }
}
