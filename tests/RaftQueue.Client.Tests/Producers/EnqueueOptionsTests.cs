namespace RaftQueue.Client.Tests;

public sealed class EnqueueOptionsTests : QueueFixture
{
    [Fact]
    public async Task AMissingPayloadIsNeverTakenFromAnotherArgument()
    {
        var options = new EnqueueOptions { Priority = 1 };
        CancellationToken token = CancellationToken.None;
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("work", token));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("work", options, token));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("work", token, options));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("work", options, options));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueManyAsync("work", token));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueWithContinuationAsync("work", [1], options));
        Assert.Empty(Queue.Jobs);
    }

    [Fact]
    public async Task EveryEnqueueTakesAnIdempotencyKey()
    {
        for (int i = 0; i < 2; i++)
        {
            EnqueuedJob first = await Client.EnqueueAsync("work", 1, new() { IdempotencyKey = "a" });
            await Client.EnqueueAsync(2, new() { Queue = "work", IdempotencyKey = "b" });
            await Client.ContinueWithAsync(first.Id, 3, new() { Queue = "work", IdempotencyKey = "c" });
            await Client.EnqueueManyAsync("work", [4], new() { IdempotencyKey = "d" });
            await Client.EnqueueWithContinuationAsync("work", [5], 6, new() { IdempotencyKey = "e", Priority = 9 });
        }

        Assert.Equal([1, 2, 3, 4, 5, 6], Queue.Jobs.Select(Client.ReadPayload<int>));
        Assert.Equal("6", Assert.Single(Queue.Jobs, job => job.Priority == 9).Payload?.Text);
    }

    [Fact]
    public async Task ASettingThatCannotApplyIsRejected()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("work", NewJob.Of(1), new() { Priority = 1 }));
    }

    [Fact]
    public async Task AQueueInTheOptionsMustAgreeWithTheArgument()
    {
        var options = new EnqueueOptions { Queue = "work" };
        await Client.EnqueueAsync("work", 1, options);
        await Client.EnqueueManyAsync("work", [2], options);
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("other", 3, options));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueManyAsync("other", [4], options));
        Assert.Throws<ArgumentException>(() => new TestJobContext().Then("other", 6, options));
        Assert.Equal([1, 2], Queue.Payloads<int>("work"));
    }

    [Fact]
    public Task AStringIsNotAListOfPayloads() =>
        Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueManyAsync("work", "abc"));

    [Fact]
    public void EverySettingReachesTheJob()
    {
        var options = new EnqueueOptions
        {
            Queue = "q",
            RunAt = Start,
            Unique = new("k"),
            DependsOn = ["7"],
            OnDependencyFailure = DependencyFailureBehavior.Run,
            Ref = "r",
            External = true,
            Source = "s",
            Group = "g",
        };
        NewJob job = options.ToJob();
        Assert.All(typeof(EnqueueOptions).GetProperties(), property =>
            Assert.Equal(property.GetValue(options), typeof(NewJob).GetProperty(property.Name)?.GetValue(job))
        );
    }
}
