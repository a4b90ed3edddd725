using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Calls handlers without a server or a worker.</summary>
public sealed class TestJobContextTests
{
    private readonly TestJobContext _context = new();
    private int _calls;

    [JobOptions(Queue = "mail")]
    public sealed record Mail(string To);

    public sealed record Audit;

    [Fact]
    public async Task ADirectCallRunsStepsSkipsSleepsAndKeepsFollowUps()
    {
        await Task.WhenAll(_context.StepAsync("a", CountAsync), _context.StepAsync("b", CountAsync));
        await _context.SleepAsync("pause", TimeSpan.FromDays(3));
        Assert.Equal(3, await _context.StepAsync("c", CountAsync));
        _context.Then(new Mail("ada"));
        _context.Then("audit", new Audit());
        _context.ThenIfDead("alerts", new Mail("operator"));
        Assert.Equal(["mail", "audit"], _context.FollowUps.Select(job => job.Queue));
        Assert.Equal([new Mail("ada")], _context.GetFollowUpPayloads<Mail>());
        Assert.Equal("alerts", Assert.Single(_context.FollowUpsIfDead).Queue);
        Assert.Empty(_context.Logs);
    }

    [Fact]
    public async Task TheNextRunSkipsFinishedStepsAndCountsFailures()
    {
        var handler = new ResultHandler<int>(async context =>
        {
            await context.StepAsync("reserve", CountAsync);
            return await context.StepAsync("charge", FailAsync, new() { MaxAttempts = 2 });
        });
        await Assert.ThrowsAsync<IOException>(() => _context.RunAsync(handler, 0));
        Assert.False(_context.Outcome.IsSuccess);
        await AssertRejectedAsync("one run", () => _context.RunAsync(handler, 0));

        var next = new TestJobContext(new() { Attempt = 2, ResumeState = _context.ResumeState });
        await Assert.ThrowsAsync<StepException>(() => next.RunAsync(handler, 0));
        Assert.Equal(1, _calls);
    }

    [Fact]
    public Task AStepErrorInTheLastAttemptIsFinal() =>
        Assert.ThrowsAsync<StepException>(() => new TestJobContext(new() { MaxAttempts = 1 }).StepAsync("a", FailAsync));

    [Fact]
    public async Task AStoppingWorkerReleasesTheJobAndKeepsItsCursor()
    {
        var handler = new ResultHandler<int>(context =>
        {
            JobCursor<int> line = context.Cursor("line", 0);
            line.Advance(line.Value + 5);
            return Task.FromResult(line.Value);
        });
        _context.StopWorker();
        await _context.RunAsync(handler, 0);
        Assert.True(_context.Outcome.IsRelease);
        Assert.Throws<InvalidOperationException>(() => _context.GetResult<int>());

        var next = new TestJobContext(new() { ResumeState = _context.ResumeState });
        await next.RunAsync(handler, 0);
        Assert.Equal(10, next.GetResult<int>());
    }

    [Fact]
    public async Task ACancelledJobRunsNoStep()
    {
        _context.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _context.StepAsync("a", CountAsync));
        Assert.Equal((0, true), (_calls, _context.CancellationToken.IsCancellationRequested));
    }

    [Fact]
    public Task ABrokenRuleFailsTheTestEvenIfTheHandlerCatchesIt()
    {
        var handler = new ResultHandler<bool>(async context =>
            await Record.ExceptionAsync(() => context.StepAsync("a", () => context.SleepAsync("b", TimeSpan.FromDays(1)))) is null
        );
        return AssertRejectedAsync("Wait after the step", () => _context.RunAsync(handler, 0));
    }

    [Fact]
    public Task AStepWithATimeoutMustTakeAToken() =>
        AssertRejectedAsync("without a token", () =>
            _context.StepAsync("a", CountAsync, new() { Timeout = TimeSpan.FromDays(1) })
        );

    [Fact]
    public async Task WhatNeedsAClusterNamesTheRemedy()
    {
        await AssertRejectedAsync("AddTestQueue", () => new TestJobContext().WaitForJobsAsync("a", [new Audit()]));
        await AssertRejectedAsync("AddTestQueue", () => new TestJobContext().WaitForEventAsync("a", "id"));
        await AssertRejectedAsync("AddTestQueue", () => new TestJobContext().CreateExternalAsync("a", TimeSpan.FromDays(1)));
        await AssertRejectedAsync("TestJobOptions.Client", () => _context.Client.CancelAsync("id"));
    }

    [Fact]
    public void ABatchJobHasTheGivenEnvironment()
    {
        using var client = new RaftQueueClient(new Uri("http://127.0.0.1:1"));
        var context = new TestJobContext(new() { Client = client, Dependencies = [new("1", JsonText.From(4))] });
        BatchJob<Mail> job = context.ToBatchJob(new Mail("ada"));
        job.Log(job.Payload.To);
        job.Context.SetResult(job.Context.GetDependencyResults<int>()[0]);
        Assert.Same(client, job.Context.Client);
        Assert.Equal((4, "ada"), (context.GetResult<int>(), Assert.Single(context.Logs)));
    }

    private static async Task AssertRejectedAsync(string text, Func<Task> call) =>
        Assert.Contains(text, (await Assert.ThrowsAsync<InvalidOperationException>(call)).Message, StringComparison.Ordinal);

    private static Task<int> FailAsync() => throw new IOException();

    private Task<int> CountAsync() => Task.FromResult(Interlocked.Increment(ref _calls));
}
