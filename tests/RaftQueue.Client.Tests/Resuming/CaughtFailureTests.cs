using System.Net;
using System.Net.Sockets;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Testing.Tests;

/// <summary>Tests that a handler keeps the branch that it took after a step failed.</summary>
public sealed class CaughtFailureTests() : ResumingFixture(new RetryingMiddleware())
{
    [Fact]
    public async Task ACaughtFailureIsStoredBeforeTheNextStepAndReplayed()
    {
        string? stored = null;
        await RunAsync(async () =>
        {
            try
            {
                await Step("card", Runs == 1 ? new DeclinedException(402) : null);
            }
            catch (DeclinedException declined) when (declined.Code == 402)
            {
                await Context.StepAsync("read", () => Task.FromResult(stored = Parent.ResumeState?.Text));
                await Step("wallet");
            }

            await Wait("ship");
        });
        AssertSucceeded("card", "wallet");
        string failure = $$$"""{"type":"{{{typeof(DeclinedException)}}}","message":"declined","data":{"Code":402}}""";
        Assert.Equal($$$"""{"failures":{"card":[{{{failure}}}]}}""", stored);
    }

    [Fact]
    public async Task ARetryLoopSeesTheSameFailuresInEveryRun()
    {
        Exception[] failures =
        [
            new HttpRequestException("gone", inner: null, HttpStatusCode.Gone),
            new SocketException((int)SocketError.ConnectionRefused),
            new ObjectDisposedException("connection"),
            new FileNotFoundException("missing", "a.csv"),
            new TaskCanceledException(),
            new AggregateException(new IOException()),
            new RaftQueueException("queue_full", "full") { RetryAfter = TimeSpan.FromSeconds(1) },
        ];
        var seen = new List<Exception>();
        await RunAsync(async () =>
        {
            seen.Clear();
            while (await Record.ExceptionAsync(() => Step("a", failures.ElementAtOrDefault(Ran.Count))) is { } failure)
                seen.Add(failure);
            if (Runs == 1)
                Assert.Equal(failures, seen);
            await Wait("w");
        });
        AssertSucceeded([.. Enumerable.Repeat("a", failures.Length + 1)]);
        Assert.Equal(failures.Select(Describe), seen.Select(Describe));
        Assert.Equal(HttpStatusCode.Gone, ((HttpRequestException)seen[0]).StatusCode);
        Assert.Equal(SocketError.ConnectionRefused, ((SocketException)seen[1]).SocketErrorCode);
        Assert.Equal(TimeSpan.FromSeconds(1), ((RaftQueueException)seen[^1]).RetryAfter);

        static string Describe(Exception exception) => $"{exception.GetType()} {exception.HResult} {exception.Message}";
    }

    [Theory]
    [InlineData("same", 2)]
    [InlineData("cause", 2)]
    [InlineData("aggregate", 2)]
    [InlineData("middleware", 2)]
    [InlineData("other", 1)]
    public async Task AFailureIsForgottenIfItLeavesTheHandler(string thrown, int charges)
    {
        await RunAsync(async () =>
        {
            Exception? failure = await Record.ExceptionAsync(() => Step("card", new IOException()));
            await Step("cleanup");
            if (Runs > 1)
                return;
            throw thrown switch
            {
                "same" => failure,
                "cause" => new FormatException("", failure),
                "aggregate" => new AggregateException(new FormatException(), failure),
                "middleware" => new ArithmeticException("", failure),
                _ => new FormatException(),
            };
        });
        Assert.Equal((JobState.Succeeded, charges), (Parent.State, Ran.Count(name => name == "card")));
    }

    [Fact]
    public async Task ARepeatedStepKeepsItsInnerBranchAndRepeatsOnlyWhatFailedIt()
    {
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<IOException>(() => Context.StepAsync("pay", () => PayAsync(new IOException())));
            await Context.StepAsync("pay", () => PayAsync(null));
            Assert.DoesNotContain("declined", Parent.ResumeState?.Text, StringComparison.Ordinal);
            await Wait("w");
        });
        AssertSucceeded("card", "wallet", "receipt", "receipt");

        async Task PayAsync(Exception? failure)
        {
            await Assert.ThrowsAsync<DeclinedException>(() => Step("card", new DeclinedException(402)));
            await Step("wallet");
            await Step("receipt", failure);
        }
    }

    [Fact]
    public async Task FinishedIterationsKeepNoFailures()
    {
        await RunAsync(async () =>
        {
            await LoopAsync("c", i => Record.ExceptionAsync(() => Step($"{i}", new IOException())));
            Context.Outcome = JobOutcome.Dead("end");
        });
        Assert.Equal("""{"cursors":{"c":2},"contains":{"cursor:c":["step:0","step:1"]}}""", Parent.ResumeState?.Text);
    }

    [Fact]
    public async Task AnotherErrorExplainsWhyTheStepDidNotRunAgain()
    {
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<IOException>(() => Step("sync", new IOException()));
            await Step("alert");
            throw new FormatException();
        });
        AssertRejected("Step \"sync\" did not run again", runs: 4);
    }

    [Fact]
    public async Task AFailingStepWaitsForItsInnerStepsAndDropsTheirFailures()
    {
        await RunAsync(async () =>
        {
            var gate = new TaskCompletionSource();
            Task outer = Context.StepAsync("outer", () =>
            {
                _ = Context.StepAsync("inner", () => gate.Task);
                throw new FormatException();
            });
            bool hasWaited = !outer.IsCompleted;
            gate.SetException(new IOException());
            await Assert.ThrowsAsync<FormatException>(() => outer);
            await Context.StepAsync("outer", () => Step("inner"));
            Assert.True(hasWaited);
        });
        AssertSucceeded("inner");
    }

    [Theory]
    [InlineData("Removed.CardException")]
    [InlineData("System.Text.StringBuilder")]
    public async Task AnUncaughtFailureOfAnUnknownClassIsRejected(string type)
    {
        await RunAsync(() =>
        {
            if (Runs == 1)
                Context.RunningJob.SetResumeState(
                    JsonText.Parse($$$"""{"failures":{"card":[{"type":"{{{type}}}","message":""}]}}""")
                );
            FailFirstRun();
            return Step("card");
        });
        AssertRejected("without its class", runs: 2);
    }

    [Fact]
    public async Task ALargeFailureIsTruncated()
    {
        string text = "x" + string.Concat(Enumerable.Repeat("😀", 40_000));
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<FileNotFoundException>(() => Step("a", new FileNotFoundException(text, text)));
            await Wait("w");
        });
        AssertSucceeded("a");
    }

    private sealed class DeclinedException(int code) : Exception("declined")
    {
        public int Code { get; } = code;
    }

    private sealed class RetryingMiddleware : IJobMiddleware
    {
        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            try
            {
                await next();
            }
            catch (ArithmeticException)
            {
                await next();
            }
        }
    }
}
