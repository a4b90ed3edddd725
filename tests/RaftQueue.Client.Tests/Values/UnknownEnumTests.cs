namespace RaftQueue.Client.Tests.Values;

/// <summary>A setting that was read from a newer server must not be sent back as another one.</summary>
public sealed class UnknownEnumTests : QueueFixture
{
    [Fact]
    public async Task ARequestWithUnknownIsRejectedWithItsField()
    {
        RaftQueueAdministrationClient admin = Client.Administration;
        var job = new NewJob();
        var daily = new NewSchedule("work") { Cron = "0 5 * * *" };
        var requests = new Dictionary<string, Func<Task>>
        {
            ["backoff"] = () => Enqueue(job with { Retry = new() { Backoff = Backoff.Unknown } }),
            ["until"] = () => Enqueue(job with { Unique = new("k") { Until = UniqueUntil.Unknown } }),
            ["onConflict"] = () => Enqueue(job with { Unique = new("k") { OnConflict = UniqueConflict.Unknown } }),
            ["onDependencyFailure"] = () => Enqueue(job with { OnDependencyFailure = DependencyFailureBehavior.Unknown }),
            ["dayMatch"] = () => Put(daily with { DayMatch = DayMatch.Unknown }),
            ["missed"] = () => Put(daily with { Missed = MissedRuns.Unknown }),
            ["overlap"] = () => Put(daily with { Overlap = ScheduleOverlap.Unknown }),
            ["onFull"] = () => admin.PutQueueAsync("work", new() { OnFull = QueueFullBehavior.Unknown }),
            ["scope"] = () => admin.PutLimitAsync("api", new() { Concurrency = 1, Scope = LimitScope.Unknown }),
            ["action"] = () => admin.ChangeJobsAsync(new() { Queue = "work" }, BulkAction.Unknown),
            ["state"] = () => admin.ChangeJobsAsync(new() { States = [JobState.Unknown] }, BulkAction.Cancel),
        };
        await Assert.AllAsync(requests, async request =>
        {
            RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(request.Value);
            Assert.Equal("invalid_request", error.Code);
            Assert.Contains(request.Key, error.Message, StringComparison.Ordinal);
        });

        Task Enqueue(NewJob invalid) => Client.EnqueueAsync("work", invalid);
        Task Put(NewSchedule invalid) => Client.PutScheduleAsync("daily", invalid);
    }
}
