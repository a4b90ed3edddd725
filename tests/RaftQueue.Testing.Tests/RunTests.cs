using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Checks how a run of the due jobs ends, and what it records.</summary>
public sealed class RunTests : QueueFixture
{
    [Fact]
    public async Task AJobThatIsReleasedWithoutADelayRunsOncePerCall()
    {
        int runs = 0;
        Handle = (_, context, _) =>
        {
            context.Outcome = ++runs < 100 ? JobOutcome.Release() : JobOutcome.Done();
            return Task.CompletedTask;
        };
        await Client.EnqueueAsync("work", 1);
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Ready], States);
    }

    [Fact]
    public async Task AnEndlessChainOfJobsFailsTheTest()
    {
        Handle = (number, _, token) => number < 100 ? Client.EnqueueAsync("work", number + 1, token) : Task.CompletedTask;
        Queue.MaxRuns = 5;
        await Client.EnqueueAsync("work", 96);
        Assert.Equal(5, await Queue.RunDueJobsAsync());
        await Client.EnqueueAsync("work", 1);
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => Queue.RunDueJobsAsync());
        Assert.Contains("queue work is still due after 5 runs", error.Message);
    }

    [Fact]
    public async Task WhatAHandlerLogsIsInTheLogOfItsJob()
    {
        Handle = (number, context, _) =>
        {
            context.Services.GetRequiredService<ILogger<RunTests>>().LogWarning("Order {Number} is late", number);
            return Task.CompletedTask;
        };
        await Client.EnqueueAsync("work", 7);
        await Queue.RunDueJobsAsync();
        JobLogLine line = Assert.Single((await Client.Administration.GetJobLogsAsync(Queue.Jobs[0].Id))!.Lines);
        Assert.Equal(("warning", "Order 7 is late"), (line.Level, line.Message));
    }

    [Fact]
    public async Task PayloadsAreSerializedWithTheGivenOptions()
    {
        var json = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };
        await using ServiceProvider services = new ServiceCollection().AddTestQueue(json).BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("work", new { OrderId = 7 });
        Assert.Equal("""{"order_id":7}""", Assert.Single(queue.Jobs).Payload.ToString());
    }
}
