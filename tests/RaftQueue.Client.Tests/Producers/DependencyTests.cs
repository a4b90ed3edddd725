using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests;

public sealed class DependencyTests : IDisposable
{
    public sealed record Part(int Size);

    public sealed class PartHandler : IJobHandler<Part>
    {
        public Task HandleAsync(Part job, JobContext context, CancellationToken cancellationToken)
        {
            context.Outcome = job.Size < 0 ? JobOutcome.Dead("there is no such part") : JobOutcome.Done(JsonText.From(job.Size));
            return Task.CompletedTask;
        }
    }

    public sealed record Whole(string Name);

    public sealed class WholeHandler : IJobHandler<Whole>
    {
        public Task HandleAsync(Whole job, JobContext context, CancellationToken cancellationToken)
        {
            context.Outcome = JobOutcome.Done(JsonText.From(context.GetDependencyResults<int?>()));
            return Task.CompletedTask;
        }
    }

    public sealed record Binding(string? After);

    public sealed class BindingHandler : IJobHandler<Binding>
    {
        public Task HandleAsync(Binding job, JobContext context, CancellationToken cancellationToken)
        {
            context.Then("wholes", new Whole("bound"), new() { DependsOn = [job.After ?? context.Job.Id] });
            context.Outcome = JobOutcome.Done(JsonText.From(7));
            return Task.CompletedTask;
        }
    }

    private static readonly NewJob Last = NewJob.Of(new Whole("book")) with { Priority = 9 };

    private readonly ServiceProvider _services = new ServiceCollection()
        .AddJobHandler<Part, PartHandler>("parts")
        .AddJobHandler<Whole, WholeHandler>("parts")
        .AddJobHandler<Whole, WholeHandler>("wholes")
        .AddJobHandler<Binding, BindingHandler>("bindings")
        .AddTestQueue()
        .BuildServiceProvider();

    private TestQueue Queue => _services.GetRequiredService<TestQueue>();

    public void Dispose() => _services.Dispose();

    [Theory]
    [InlineData("parts")]
    [InlineData("wholes")]
    public async Task TheLastJobOfABatchRunsAfterTheOthersAndReceivesTheirResults(string queue)
    {
        EnqueuedJob whole = await Queue.Client.EnqueueWithContinuationAsync(
            "parts",
            [NewJob.Of(new Part(3)), NewJob.Of(new Part(4))],
            Last with
            {
                Queue = queue,
            }
        );
        Assert.Equal([JobState.Ready, JobState.Ready, JobState.Blocked], Queue.Jobs.Select(job => job.State));
        Assert.Equal([true, true], Queue.Jobs[2].Dependencies.Select(part => part.IsPending));
        Assert.Equal(3, await Queue.RunDueJobsAsync());
        JobInfo done = (await Queue.Client.GetJobAsync(whole.Id))!;
        Assert.Equal((queue, JobState.Succeeded, "[3,4]"), (done.Queue, done.State, done.Result?.Text));
    }

    [Fact]
    public async Task AJobDiesWithItsDependencyUnlessConfiguredToRun()
    {
        EnqueuedJob dead = await Queue.Client.EnqueueWithContinuationAsync(
            "parts",
            [NewJob.Of(new Part(3)), NewJob.Of(new Part(-1))],
            Last
        );
        await Queue.Client.EnqueueAsync("wholes", new Whole("after a dead one"), new() { DependsOn = [dead.Id] });
        await Queue.Client.EnqueueWithContinuationAsync(
            "parts",
            [NewJob.Of(new Part(3)), NewJob.Of(new Part(-1))],
            Last with
            {
                OnDependencyFailure = DependencyFailureBehavior.Run,
            }
        );
        Assert.Equal(5, await Queue.RunDueJobsAsync());
        Assert.Equal(
            [(JobState.Dead, "dependency"), (JobState.Dead, "dependency")],
            Queue.Jobs.Skip(2).Take(2).Select(job => (job.State, job.Reason))
        );
        Assert.Equal(
            (JobState.Succeeded, null, "[3,null]"),
            (Queue.Jobs[^1].State, Queue.Jobs[^1].Reason, Queue.Jobs[^1].Result?.Text)
        );
    }

    [Fact]
    public async Task AFollowUpJobCanHaveDependencies()
    {
        await Queue.Client.EnqueueAsync("bindings", new Binding(After: null));
        Assert.Equal(2, await Queue.RunDueJobsAsync());
        Assert.Equal("[7]", Queue.Jobs[1].Result?.Text);
        await Queue.Client.EnqueueAsync("bindings", new Binding("unknown"));
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Contains("job_not_found", Queue.Jobs[2].Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnUnknownDependencyRejectsTheWholeBatch()
    {
        NewJob[] jobs = [new NewJob(), new NewJob { DependsOn = ["unknown"] }];
        RaftQueueException rejected = await Assert.ThrowsAsync<RaftQueueException>(() =>
            Queue.Client.EnqueueBatchAsync("parts", jobs)
        );
        Assert.Equal(("job_not_found", 404, false), (rejected.Code, rejected.Status, rejected.IsOutcomeUnknown));
        Assert.Empty(Queue.Jobs);
    }

    [Fact]
    public async Task AScheduledJobCannotHaveDependencies()
    {
        var weekly = new NewSchedule("parts")
        {
            Cron = "@weekly",
            Job = new NewJob { DependsOn = ["test-1"] },
        };
        RaftQueueException rejected = await Assert.ThrowsAsync<RaftQueueException>(() =>
            Queue.Client.PutScheduleAsync("weekly", weekly)
        );
        Assert.Equal("invalid_request", rejected.Code);
    }
}
