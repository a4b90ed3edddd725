using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests;

/// <summary>The uniqueness, priority and retention that a payload type declares.</summary>
public sealed class DeclaredUniquenessTests : QueueFixture
{
    [JobType("scan"), JsonDerivedType(typeof(DeepScan), "deep")]
    [JobOptions(Queue = "scans", Priority = 7, KeepSeconds = 60, KeepDeadSeconds = 90, UniqueUntil = UniqueUntil.Finished)]
    public record Scan(int LibraryId);

    [JobOptions(Priority = 0, UniqueWindowSeconds = 600)]
    public sealed record DeepScan(int LibraryId) : Scan(LibraryId);

    [JobOptions(UniqueWindowSeconds = 1, UniqueUntil = UniqueUntil.Leased)]
    public sealed record Contradictory;

    [Fact]
    public async Task EveryPathCreatesTheJobThatALaterEnqueueFinds()
    {
        await Client.Administration.PauseQueueAsync("scans");
        await Client.EnqueueAsync(new Scan(1), new() { MaxAttempts = 2 });
        await Client.EnqueueManyAsync([new Scan(2), new Scan(2)]);
        await Client.EnqueueAsync(NewJob.Of(new Scan(1)) with { Payload = JsonText.From(new Scan(3)) });
        await Client.PutScheduleAsync("daily", NewSchedule.Of(new Scan(4)) with { Cron = "@daily" });
        await Client.Administration.RunScheduleAsync("daily");
        Handle = async (number, context, _) =>
        {
            if (number == 5)
                context.Then(new Scan(5));
            else
                await context.WaitForJobsAsync("scans", [new Scan(6)]);
        };
        await Client.EnqueueManyAsync("work", [5, 6]);
        await Queue.RunDueJobsAsync();

        Assert.All(await Client.EnqueueManyAsync(Enumerable.Range(1, 6).Select(id => new Scan(id))), job =>
            Assert.True(job.Duplicate)
        );
        Assert.Equal(Enumerable.Repeat(7, 6), Queue.Jobs.Where(job => job.Queue == "scans").Select(job => job.Priority));
    }

    [Fact]
    public async Task AChildThatDuplicatesAnUnrelatedJobFailsItsParentsAttempt()
    {
        await Client.Administration.PauseQueueAsync("scans");
        await Client.EnqueueAsync(new Scan(1));
        Handle = (_, context, _) => context.WaitForJobsAsync("scans", [new Scan(1)]);
        await Client.EnqueueAsync("work", 1);
        await Queue.RunDueJobsAsync();
        Assert.Contains("unique", Queue.Jobs[1].Error, StringComparison.Ordinal);
        Assert.Equal([JobState.Ready, JobState.Scheduled], States);
    }

    [Fact]
    public async Task AUniqueJobCanBeItsOwnFollowUp()
    {
        await Client.EnqueueAsync(new Scan(1));
        JobInfo job = Assert.Single(await Client.Leases.LeaseAsync(new LeaseRequest(["scans"])));
        await Client.Leases.AckAsync(new Ack(job.Lease!.Token!) { Then = [NewJob.Of(new Scan(1)) with { Queue = "scans" }] });
        Assert.Equal([JobState.Succeeded, JobState.Ready], States);
    }

    [Fact]
    public async Task DerivedTypesAndExplicitOptionsTakePrecedence()
    {
        await Client.EnqueueAsync(new Scan(1));
        await Client.EnqueueAsync(new Scan(1), new() { Unique = new("own"), Priority = 2 });
        await Client.EnqueueAsync(NewJob.Of(new Scan(1)) with { Unique = new("other") });
        await Client.EnqueueAsync(new DeepScan(1));
        Assert.True((await Client.EnqueueAsync<Scan>(new DeepScan(1))).Duplicate);
        Clock.Advance(TimeSpan.FromSeconds(601));
        await Client.EnqueueAsync(new DeepScan(1));
        Assert.Equal([7, 2, 7, 0, 0], Queue.Jobs.Select(job => job.Priority));
        Assert.Throws<ArgumentException>(() => NewJob.Of(new Contradictory()));
    }

    [Fact]
    public async Task CustomSerializationAndMiddlewareDoNotDefeatUniqueness()
    {
        var json = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };
        await using ServiceProvider services = new ServiceCollection()
            .AddRaftQueue(_ => new RaftQueueClientOptions { Servers = [new("http://127.0.0.1:1")], JsonSerializerOptions = json })
            .AddSingleton<IJobMiddleware, Scrambler>()
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync(new Scan(1));
        await queue.Client.EnqueueAsync(NewJob.Of(new Scan(1)));
        Assert.Single(queue.Jobs);
    }

    private sealed class Scrambler : IJobMiddleware
    {
        public Task EnqueueAsync(EnqueueContext context, Func<Task> next)
        {
            context.Jobs = [.. context.Jobs.Select(job => job with { Payload = JsonText.From(Guid.NewGuid()) })];
            return next();
        }
    }
}
