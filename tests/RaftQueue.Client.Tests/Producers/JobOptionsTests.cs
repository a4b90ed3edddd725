using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace RaftQueue.Client.Tests;

/// <summary>The queue and settings that a payload type declares apply to every way of creating its jobs.</summary>
public sealed class JobOptionsTests : QueueFixture
{
    private static readonly Mail Ada = new("ada");
    private static readonly JsonTypeInfo<Mail> MailInfo = JsonSerializerOptions.Web.GetTypeInfo<Mail>();

    private readonly Recorder _sent;

    public JobOptionsTests()
        : base(new Recorder()) => _sent = (Recorder)Services.GetRequiredService<IJobMiddleware>();

    [JobOptions(
        Queue = "mail",
        MaxAttempts = 3,
        Backoff = Backoff.Fixed,
        RetryBaseSeconds = 100,
        TimeoutSeconds = 7,
        Limits = ["smtp"]
    )]
    public record Mail(string To);

    [JobOptions(MaxAttempts = 9, RetryMaxSeconds = 200)]
    public sealed record UrgentMail(string To) : Mail(To);

    [JobOptions(Queue = "mail", RetryBaseSeconds = 7200)]
    public record Digest;

    [JobOptions(RetryBaseSeconds = 10_800)]
    public sealed record SlowDigest : Digest;

    [JobOptions(RetryMaxSeconds = 5400)]
    public sealed record CappedDigest : Digest;

    [Fact]
    public async Task EveryTypedCallAppliesTheDeclaration()
    {
        string first = (await Client.EnqueueAsync(Ada)).Id;
        await Client.EnqueueAsync<object>(Ada, CancellationToken.None);
        await Client.EnqueueAsync(Ada, new() { Priority = 1 });
        await Client.EnqueueAsync("mail", Ada);
        await Client.EnqueueAsync("mail", NewJob.Of(Ada, MailInfo));
        await Client.EnqueueAsync(NewJob.Of(Ada));
        await Client.EnqueueBatchAsync("mail", [NewJob.Of(Ada, MailInfo)]);
        await Client.EnqueueWithContinuationAsync("work", [NewJob.Of(1)], continuation: NewJob.Of(Ada));
        await Client.ContinueWithAsync(first, Ada);
        await Client.ContinueWithAsync(first, Ada, new() { Queue = "mail" });
        await Client.PutScheduleAsync("daily", NewSchedule.Of(Ada) with { Cron = "@daily" });
        await Client.Administration.RunScheduleAsync("daily");
        Handle = (number, context, _) =>
        {
            context.Then(Ada);
            context.ThenIfDead(Ada);
            context.Outcome = number < 0 ? JobOutcome.Dead("negative") : JobOutcome.Done();
            return Task.CompletedTask;
        };
        await Client.EnqueueAsync("work", -1);
        await Client.Administration.PauseQueueAsync("mail");
        await Queue.RunDueJobsAsync();

        JobInfo[] mails = [.. Queue.Jobs.Where(job => job.Queue != "work")];
        Assert.Equal(
            Enumerable.Repeat(("mail", 3, "smtp"), 13),
            mails.Select(job => (job.Queue, job.MaxAttempts, job.Limits[0]))
        );
        // The schedule's job is created by the cluster, so it does not pass through the middleware.
        Assert.Equal(
            Enumerable.Repeat("mail 3 Fixed 100  7 smtp", 12),
            _sent.Jobs.Where(job => job.StartsWith("mail", StringComparison.Ordinal))
        );
        Assert.Equal(Enumerable.Repeat(Ada, 13), Queue.Payloads<Mail>("mail"));
        Assert.Equal(3, mails.Count(job => job.Dependencies.Count == 1));
    }

    [Fact]
    public async Task ExplicitOptionsWinAndDerivedTypesInherit()
    {
        var retry = new RetryOptions { Base = TimeSpan.FromSeconds(2) };
        await Client.EnqueueAsync("other", Ada, new() { MaxAttempts = 4, Retry = retry });
        await Client.EnqueueAsync(
            Ada,
            new()
            {
                Queue = "third",
                Timeout = TimeSpan.FromSeconds(8),
                Limits = [],
            }
        );
        await Client.EnqueueAsync<Mail>(new UrgentMail("ada"));
        Assert.Equal(["other 4  2  7 smtp", "third 3 Fixed 100  8 ", "mail 9 Fixed 100 200 7 smtp"], _sent.Jobs);
    }

    [Fact]
    public async Task TheDefaultMaximumDoesNotShortenADeclaredDelay()
    {
        await Client.EnqueueAsync(new Digest());
        await Client.EnqueueAsync(new SlowDigest(), new() { Priority = 1 });
        await Client.EnqueueAsync(new CappedDigest());
        List<int> halfHours = [];
        foreach (JobInfo job in await Client.Leases.LeaseAsync(new LeaseRequest(["mail"]) { MaxJobs = 3 }))
        {
            await Client.Leases.NackAsync(new Nack(job.Lease!.Token!, "failed"));
            halfHours.Add((int)((await Client.GetJobAsync(job.Id))!.RunAt!.Value - Start).TotalMinutes / 30);
        }

        // Jitter adds up to 20%.
        Assert.Collection(
            halfHours.Order(),
            capped => Assert.Equal(3, capped),
            declared => Assert.Equal(4, declared),
            slow => Assert.InRange(slow, 6, 7)
        );
    }

    [Fact]
    public async Task AQueueNameIsNeverTakenForAPayload()
    {
        string id = (await Client.EnqueueAsync("texts", "a")).Id;
        await Client.EnqueueAsync("texts", NewJob.Of("b"));
        await Client.EnqueueAsync("texts", NewJob.Of("c"), CancellationToken.None);
        await Client.ContinueWithAsync(id, "d", new() { Queue = "texts" });
        await Client.ContinueWithAsync(id, NewJob.Of("e") with { Queue = "texts" });
        Handle = (_, context, _) =>
        {
            context.Then("texts", "f");
            context.Then("texts", NewJob.Of("g"));
            return Task.CompletedTask;
        };
        await Client.EnqueueAsync("work", 1);
        await Client.Administration.PauseQueueAsync("texts");
        await Queue.RunDueJobsAsync();
        Assert.Equal("abcdefg", string.Concat(Queue.Payloads<string>("texts")));

        var error = await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("texts"));
        Assert.Contains("System.String declares no queue", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AHandlerUsesTheDeclaredQueue()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<TimeProvider>(new FakeTimeProvider())
            .AddJobHandler<Mail, NoOp<Mail>>()
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync(Ada);
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Throws<ArgumentException>(() => new ServiceCollection().AddJobHandler<int, NoOp<int>>());
    }

    /// <summary>Records the settings that are sent, because the API does not return a job's retry policy and timeout.</summary>
    private sealed class Recorder : IJobMiddleware
    {
        public List<string> Jobs { get; } = [];

        public Task EnqueueAsync(EnqueueContext context, Func<Task> next)
        {
            Jobs.AddRange(
                context.Jobs.Select(job =>
                    $"{context.Queue} {job.MaxAttempts} {job.Retry?.Backoff} {job.Retry?.Base?.TotalSeconds} "
                    + $"{job.Retry?.Max?.TotalSeconds} {job.Timeout?.TotalSeconds} {string.Join(',', job.Limits ?? [])}"
                )
            );
            return next();
        }
    }

    private sealed class NoOp<T> : IJobHandler<T>
    {
        public Task HandleAsync(T job, JobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
