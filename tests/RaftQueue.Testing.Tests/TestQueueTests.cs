using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Checks that an application with handlers can be tested without a cluster.</summary>
public sealed class TestQueueTests
{
    public sealed record Welcome(string Name);

    public sealed record Reminder(string Name);

    public sealed class WelcomeHandler(RaftQueueClient queue) : IJobHandler<Welcome>
    {
        public Task HandleAsync(Welcome job, JobContext context, CancellationToken cancellationToken) =>
            queue.EnqueueAsync("mail", new Reminder(job.Name), new() { Delay = TimeSpan.FromDays(7) }, cancellationToken);
    }

    public sealed class ReminderHandler : IJobHandler<Reminder>
    {
        public Task HandleAsync(Reminder job, JobContext context, CancellationToken cancellationToken)
        {
            if (context.Attempt == 1)
                throw new InvalidOperationException("mailbox full");
            context.Outcome = JobOutcome.Done(JsonText.FromString(job.Name));
            return Task.CompletedTask;
        }
    }

    public sealed record Export(int Steps);

    public sealed class ExportHandler(TestQueue queue) : IJobHandler<Export>
    {
        public async Task HandleAsync(Export job, JobContext context, CancellationToken cancellationToken)
        {
            context.Progress = JsonText.From(50);
            JobInfo? seen = await queue.Client.GetJobAsync(context.Job.Id, cancellationToken);
            context.Outcome = JobOutcome.Done(seen!.Progress);
        }
    }

    private sealed class ManualClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }

    /// <summary>The default delay after the first failure, including the largest jitter.</summary>
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromSeconds(6);

    private readonly ManualClock _clock = new();

    [Fact]
    public async Task HandlersRunOnDemandAndFollowTheTestClock()
    {
        using IHost host = Build();
        await host.StartAsync();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        await host.Services.GetRequiredService<RaftQueueClient>().EnqueueAsync("mail", new Welcome("Ada"));
        Assert.Equal([new Welcome("Ada")], queue.Payloads<Welcome>("mail"));
        Assert.Equal(JobState.Ready, queue.Jobs[0].State);

        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal([JobState.Succeeded, JobState.Scheduled], queue.Jobs.Select(job => job.State));
        Assert.Equal(0, await queue.RunDueJobsAsync());

        _clock.Now += TimeSpan.FromDays(7);
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal(JobState.Scheduled, queue.Jobs[1].State);
        Assert.StartsWith(
            "System.InvalidOperationException: mailbox full\n",
            queue.Jobs[1].Error!.ReplaceLineEndings("\n"),
            StringComparison.Ordinal
        );
        _clock.Now += FirstBackoff;
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal(
            ("\"Ada\"", JobState.Succeeded, 2),
            (queue.Jobs[1].Result!.Value.Text, queue.Jobs[1].State, queue.Jobs[1].Attempt)
        );
        await host.StopAsync();
    }

    [Fact]
    public async Task ATestCanRunAScheduleWithoutAdvancingTheClock()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        await queue.Client.PutScheduleAsync(
            "weekly",
            new NewSchedule("mail") { Cron = "0 8 * * 1", Job = NewJob.Of(new Welcome("Ada")) }
        );
        Assert.Equal("0 8 * * 1", (await queue.Client.Administration.GetScheduleAsync("weekly"))!.Cron);
        Assert.Empty(queue.Jobs);
        await queue.Client.Administration.RunScheduleAsync("weekly");
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal([new Reminder("Ada")], queue.Payloads<Reminder>("mail"));
        Assert.Null(await queue.Client.Administration.RunScheduleAsync("unknown"));
    }

    [Fact]
    public async Task AHeldUniqueKeyDeduplicatesAndARejectedBatchEnqueuesNothing()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        var once = new NewJob { Unique = new UniqueOptions("ada") };
        EnqueuedJob first = await queue.Client.EnqueueAsync("mail", once);
        EnqueuedJob second = await queue.Client.EnqueueAsync("mail", once);
        Assert.Equal((first.Id, true), (second.Id, second.Duplicate));
        var reject = new NewJob { Unique = new UniqueOptions("ada") { OnConflict = UniqueConflict.Reject } };
        RaftQueueException rejected = await Assert.ThrowsAsync<RaftQueueException>(() =>
            queue.Client.EnqueueBatchAsync("mail", [new NewJob(), reject])
        );
        Assert.Equal("unique_conflict", rejected.Code);
        Assert.Single(queue.Jobs);
    }

    [Fact]
    public async Task AFailedJobBlocksTheRestOfItsGroup()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        NewJob Of(string name, string? group) => NewJob.Of(new Reminder(name)) with { Group = group };
        await queue.Client.EnqueueBatchAsync("mail", [Of("Ada", "a"), Of("Grace", "a") with { Priority = 9 }, Of("Alan", "b")]);
        Assert.Equal(2, await queue.RunDueJobsAsync());
        Assert.Equal([1, 0, 1], queue.Jobs.Select(job => job.Attempt));
        _clock.Now += FirstBackoff;
        Assert.Equal(3, await queue.RunDueJobsAsync());
        Assert.Equal([JobState.Succeeded, JobState.Scheduled, JobState.Succeeded], queue.Jobs.Select(job => job.State));
    }

    /// <summary>
    /// The test queue discards a job's progress when the job finishes. A real cluster never receives the final progress of a
    /// short job, so applications must not rely on it.
    /// </summary>
    [Fact]
    public async Task ProgressIsVisibleOnlyWhileTheHandlerRuns()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("exports", new Export(2));
        Assert.Equal(1, await queue.RunDueJobsAsync());
        Assert.Equal(
            (JobState.Succeeded, "50", null),
            (queue.Jobs[0].State, queue.Jobs[0].Result?.Text, queue.Jobs[0].Progress?.Text)
        );
    }

    [Fact]
    public async Task AQueueWithoutAHandlerIsAnErrorUnlessItIsPaused()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("unknown", new NewJob());
        await Assert.ThrowsAsync<InvalidOperationException>(() => queue.RunDueJobsAsync());
        Assert.Equal((JobState.Ready, 0), (queue.Jobs[0].State, queue.Jobs[0].Attempt));
        await queue.Client.Administration.PauseQueueAsync("unknown");
        Assert.Equal(0, await queue.RunDueJobsAsync());
    }

    /// <summary>
    /// A real worker would release the job for another worker that handles its type. The test queue has no other workers, so it
    /// throws instead.
    /// </summary>
    [Fact]
    public async Task AJobWithoutAHandlerThrowsAnErrorThatNamesItsType()
    {
        using IHost host = Build();
        TestQueue queue = host.Services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("exports", new Reminder("Ada"));
        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => queue.RunDueJobsAsync());
        Assert.Contains("TestQueueTests.Reminder in queue exports", error.Message, StringComparison.Ordinal);
    }

    public sealed class Tenant
    {
        public string? Name { get; set; }
    }

    public sealed record Report(int Year);

    public sealed class ReportHandler(Tenant tenant) : IJobHandler<Report>
    {
        public Task HandleAsync(Report job, JobContext context, CancellationToken cancellationToken)
        {
            context.Outcome = JobOutcome.Done(JsonText.From($"{job.Year} of {tenant.Name}"));
            return Task.CompletedTask;
        }
    }

    public sealed class TenantMiddleware : IJobMiddleware
    {
        public Task EnqueueAsync(EnqueueContext context, Func<Task> next)
        {
            context.SetHeader("tenant", "acme");
            return next();
        }

        public Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            context.Services.GetRequiredService<Tenant>().Name = context.Job.Headers["tenant"];
            return next();
        }
    }

    public sealed class CountingMiddleware : IJobMiddleware
    {
        public List<string> Seen { get; } = [];

        public async Task EnqueueAsync(EnqueueContext context, Func<Task> next)
        {
            await next();
            Seen.Add($"{context.Enqueued!.Count} enqueued for {context.Jobs[0].Headers!["tenant"]}");
        }

        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            await next();
            Seen.Add($"done: {context.Outcome.IsSuccess}");
        }
    }

    [Fact]
    public async Task MiddlewareWrapsEveryEnqueueAndEveryHandler()
    {
        var counting = new CountingMiddleware();
        await using ServiceProvider services = new ServiceCollection()
            .AddScoped<Tenant>()
            .AddSingleton<IJobMiddleware, TenantMiddleware>()
            .AddSingleton<IJobMiddleware>(counting)
            .AddJobHandler<Report, ReportHandler>("reports")
            .AddTestQueue()
            .BuildServiceProvider(validateScopes: true);
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("reports", new Report(2026));
        NewJob withHeaders = NewJob.Of(new Report(2028)) with { Headers = new Dictionary<string, string> { ["a"] = "b" } };
        await queue.Client.EnqueueBatchAsync("reports", [NewJob.Of(new Report(2027)), withHeaders]);
        Assert.Equal(3, await queue.RunDueJobsAsync());
        Assert.Equal(["2026 of acme", "2027 of acme", "2028 of acme"], queue.Jobs.Select(job => job.Result?.To<string>()));
        Assert.Equal("b", queue.Jobs[2].Headers["a"]);
        Assert.Equal(["1 enqueued for acme", "2 enqueued for acme", "done: True", "done: True", "done: True"], counting.Seen);
    }

    [Fact]
    public async Task AHandlerReceivesItsRegisteredTypes()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddScoped<Tenant>()
            .AddJobHandler<Report, ReportHandler>("reports", options =>
                options.Types = ["report", JobTypes.NameOf(typeof(Report))!]
            )
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("reports", new Report(2026), new() { Type = "report" });
        await queue.Client.EnqueueAsync("reports", new Report(2027));
        Assert.Equal(2, await queue.RunDueJobsAsync());
    }

    public sealed record Order(int Id);

    public sealed class OrderHandler : IJobHandler<Order>
    {
        public Task HandleAsync(Order job, JobContext context, CancellationToken cancellationToken)
        {
            context.Then("parcels", new Report(job.Id), new() { Delay = TimeSpan.FromDays(context.Attempt) });
            if (context.Attempt == 1)
                throw new InvalidOperationException("the bank is closed");
            if (context.Attempt == 2)
                context.Outcome = JobOutcome.Failed("declined", TimeSpan.FromSeconds(5));
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Middleware applies to a follow-up job, which a handler enqueues as it finishes, as it does to any other
    /// job.
    /// </summary>
    [Fact]
    public async Task AFollowUpJobIsEnqueuedWhenTheHandlerSucceeds()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddScoped<Tenant>()
            .AddSingleton<TimeProvider>(_clock)
            .AddSingleton<IJobMiddleware, TenantMiddleware>()
            .AddSingleton<IJobMiddleware>(new CountingMiddleware())
            .AddJobHandler<Order, OrderHandler>("orders")
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("orders", new Order(7));
        for (int attempt = 1; attempt <= 3; attempt++)
        {
            Assert.Empty(queue.Payloads<Report>("parcels"));
            Assert.Equal(1, await queue.RunDueJobsAsync());
            _clock.Now += FirstBackoff;
        }

        Assert.Equal([new Report(7)], queue.Payloads<Report>("parcels"));
        Assert.Equal(
            (_clock.Now - FirstBackoff + TimeSpan.FromDays(3), "acme"),
            (queue.Jobs[1].RunAt, queue.Jobs[1].Headers["tenant"])
        );
    }

    private IHost Build()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddRaftQueue("http://unreachable.invalid/");
        builder.Services.AddJobHandler<Welcome, WelcomeHandler>("mail");
        builder.Services.AddJobHandler<Reminder, ReminderHandler>("mail");
        builder.Services.AddJobHandler<Export, ExportHandler>("exports");
        builder.Services.AddSingleton<TimeProvider>(_clock);
        builder.Services.AddTestQueue();
        return builder.Build();
    }
}
