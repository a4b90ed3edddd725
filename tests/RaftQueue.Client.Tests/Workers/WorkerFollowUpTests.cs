using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests which follow-up jobs a worker sends for each way in which a run can end.</summary>
public sealed class WorkerFollowUpTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);
    private static readonly string[] Verbs = ["ack", "nack", "release", "reschedule"];

    private JobOutcome? _reported;

    [Theory]
    [InlineData("done", 1, "ack parcels")]
    [InlineData("again", 1, "reschedule parcels")]
    [InlineData("hand back", 1, "release")]
    [InlineData("fail", 2, "nack")]
    [InlineData("throw", 2, "nack")]
    [InlineData("dead", 2, "nack apologies")]
    [InlineData("fail", 1, "nack apologies")]
    [InlineData("throw", 1, "nack apologies")]
    public async Task TheOutcomeSelectsTheFollowUps(string ending, int maxAttempts, string sent)
    {
        var queue = new FakeQueue("1") { MaxAttempts = maxAttempts };
        Assert.Equal(sent, await RunAsync(queue, _ => Task.FromResult(
                    ending switch
                    {
                        "done" => JobOutcome.Done(),
                        "again" => JobOutcome.Reschedule(TimeSpan.FromDays(1)),
                        "hand back" => JobOutcome.Release(),
                        "fail" => JobOutcome.Failed("bank down"),
                        "dead" => JobOutcome.Dead("card declined"),
                        _ => throw new InvalidOperationException("bank down"),
                    }
                )));
    }

    [Theory]
    [InlineData("""{"token":"TOKEN","status":"ok","remainingMs":30000,"cancelRequested":true}""", 1, "nack")]
    [InlineData("""{"token":"TOKEN","status":"lease_lost"}""", 2, "")]
    public async Task ACancelledJobOrALostLeaseHasNoFollowUps(string extendReply, int maxAttempts, string sent)
    {
        var queue = new FakeQueue("1") { MaxAttempts = maxAttempts, ExtendReply = extendReply };
        Assert.Equal(sent, await RunAsync(queue, UntilCancelledAsync));
    }

    [Fact]
    public async Task AShutdownHasNoFollowUps()
    {
        using var abort = new CancellationTokenSource();
        async Task<JobOutcome> AbortAsync(CancellationToken cancellationToken)
        {
            await abort.CancelAsync();
            return await UntilCancelledAsync(cancellationToken);
        }

        Assert.Equal("release", await RunAsync(new FakeQueue("1") { MaxAttempts = 1 }, AbortAsync, abort.Token));
    }

    [Theory]
    [InlineData(2, "nack")]
    [InlineData(1, "nack apologies")]
    public async Task ARejectedFollowUpFailsASuccessfulAttempt(int maxAttempts, string sent)
    {
        var queue = new FakeQueue("1") { MaxAttempts = maxAttempts, Before = request => Reject(request, "parcels") };
        Assert.Equal(sent, await RunAsync(queue, _ => Task.FromResult(JobOutcome.Done())));
        Assert.Contains("unique_conflict", _reported?.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARejectedFollowUpDoesNotReviveADeadJob()
    {
        var queue = new FakeQueue("1") { Before = request => Reject(request, "apologies") };
        Assert.Equal("nack", await RunAsync(queue, _ => Task.FromResult(JobOutcome.Dead("card declined"))));
        JsonElement nack = queue.Calls("nack")[0];
        Assert.True(nack.GetProperty("dead").GetBoolean());
        Assert.Matches("(?s)unique_conflict.*card declined", nack.GetProperty("error").GetString());
    }

    private static HttpResponseMessage? Reject(FakeRequest request, string queue) =>
        request.Body.Contains(queue, StringComparison.Ordinal)
            ? FakeServers.Json(200, """{"jobs":[],"results":[{"token":"t1","status":"invalid","code":"unique_conflict"}]}""")
            : null;

    private static async Task<JobOutcome> UntilCancelledAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        return JobOutcome.Done();
    }

    private static IEnumerable<string> QueuesOf(JsonElement item) =>
        item.TryGetProperty("then", out JsonElement jobs)
            ? jobs.EnumerateArray().Select(job => job.GetProperty("queue").GetString()!)
            : [];

    /// <summary>
    /// Runs one job whose handler requests follow-ups with both <c>Then</c> and <c>ThenIfDead</c>. Returns the call that the
    /// queue accepted and the queues of its follow-up jobs, for example "ack parcels".
    /// </summary>
    private async Task<string> RunAsync(
        FakeQueue queue,
        Func<CancellationToken, Task<JobOutcome>> end,
        CancellationToken abort = default
    )
    {
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            ExtendInterval = TimeSpan.FromMilliseconds(20),
            OnFinished = (_, outcome, _) => _reported = outcome,
        };
        var worker = new Worker(client, options, (run, cancellationToken) =>
        {
            run.Then("parcels", new NewJob());
            run.ThenIfDead("apologies", new NewJob());
            return end(cancellationToken);
        });
        await worker.RunAsync(CancellationToken.None, abort).WaitAsync(TestTimeout, CancellationToken.None);
        return string.Join(' ', Verbs.SelectMany(verb => queue.Calls(verb).SelectMany(item => QueuesOf(item).Prepend(verb))));
    }
}
