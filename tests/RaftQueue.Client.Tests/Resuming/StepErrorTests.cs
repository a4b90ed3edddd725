namespace RaftQueue.Client.Tests;

/// <summary>Tests that a handler sees only final errors, and sees them again once it has acted on them.</summary>
public sealed class StepErrorTests : ResumingFixture
{
    private static PermanentFailureException Declined => new("declined");

    [Fact]
    public async Task ATransientErrorIsNotCompensated()
    {
        await RunAsync(() => OrderAsync(Runs == 1 ? new IOException("down") : null));
        AssertSucceeded("charge", "ship", "ship");
        Assert.StartsWith(
            "System.IO.IOException: down\nStep \"ship\" failed and will be retried.",
            Parent.Attempts[0].Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task AStepInAFinallyBlockRunsLast()
    {
        await RunAsync(async () =>
        {
            await Step("create");
            try
            {
                await Step("upload", Runs == 1 ? new IOException() : null);
            }
            finally
            {
                await Step("delete");
            }
        });
        AssertSucceeded("create", "upload", "upload", "delete");
    }

    [Fact]
    public async Task ARetryDoesNotShipARefundedOrder()
    {
        await RunAsync(() => OrderAsync(Runs == 1 ? Declined : null));
        await RetryAsync();
        AssertRejected("If it has compensated, enqueue a new job", runs: 2);
        Assert.Equal(["charge", "ship", "refund"], Ran);
    }

    [Fact]
    public async Task AnEnclosingStepCopiesTheErrorAndKeepsItsInnerBranch()
    {
        await RunAsync(() => Context.StepAsync("order", () => OrderAsync(Runs == 1 ? Declined : null)));
        await RetryAsync();
        AssertRejected("Step \"order\" failed permanently: PermanentFailureException: declined", runs: 2);
        Assert.Equal(["charge", "ship", "refund"], Ran);
    }

    [Theory]
    [InlineData("same")]
    [InlineData("cause")]
    [InlineData("aggregate")]
    public async Task ARetryRepeatsAFailedStepThatTheHandlerDidNotActOn(string thrown)
    {
        await RunAsync(async () =>
        {
            try
            {
                await Step("card", Runs == 1 ? Declined : null);
            }
            catch (StepException error) when (thrown != "same")
            {
                throw thrown == "cause" ? new FormatException("", error) : new AggregateException(new IOException(), error);
            }
        });
        AssertRejected("Retrying the job runs the step again");
        await RetryAsync();
        AssertSucceeded("card", "card");
    }

    [Fact]
    public async Task EveryRunReceivesTheSameError()
    {
        var seen = new List<(string, string, string, string?, Exception?)>();
        string? stored = null;
        await RunAsync(async () =>
        {
            var declined = new CardException { Details = JsonText.From(402) };
            StepException error = await Assert.ThrowsAsync<StepException>(() => Step("card", declined));
            seen.Add((error.StepName, error.ErrorType, error.Message, error.Details?.Text, error.InnerException));
            await Context.StepAsync("read", () => Task.FromResult(stored = Parent.ResumeState?.Text));
            await Step("save", Runs == 1 ? new IOException() : null);
        });
        AssertSucceeded("card", "save", "save");
        Assert.Equal(("card", "CardException", "no", "402", null), Assert.Single(seen.Distinct()));
        Assert.Equal(
            """{"failures":{"card":{"type":"CardException","message":"no","details":402,"continued":true}}"""
                + ""","after":{"step:read":1}}""",
            stored
        );
    }

    /// <summary>The keeper may store the state after any change, and the step then waits for no further write.</summary>
    [Fact]
    public async Task ContinuingAfterAnErrorIsOneChangeOfTheState()
    {
        long changes = 0;
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<StepException>(() => Step("card", Declined));
            UnsentState state = Context.RunningJob.State!;
            long before = state.Sequence;
            changes = await Context.StepAsync("count", () => Task.FromResult(state.Sequence - before));
        });
        Assert.Equal(1, changes);
    }

    [Theory]
    [InlineData("wait")]
    [InlineData("sleep")]
    [InlineData("advance")]
    public async Task ContinuingWithoutAStepAlsoKeepsTheError(string kind)
    {
        await RunAsync(async () =>
        {
            StepException error = await Assert.ThrowsAsync<StepException>(() => Step("card", Declined));
            await Use(kind);
            throw error;
        });
        await RetryAsync();
        Assert.Equal(["card"], Ran);
    }

    [Fact]
    public async Task AllErrorsOfTheLastAttemptAreFinalAndCompensationHasItsOwnAttempts()
    {
        await RunAsync(async () =>
        {
            try
            {
                await Task.WhenAll(Step("a", new IOException()), Step("b", new IOException()));
            }
            catch (StepException)
            {
                await Step("undo", Runs < 6 ? new IOException() : null);
            }
        });
        AssertSucceeded("a", "b", "a", "b", "a", "b", "a", "b", "undo", "undo", "undo");
    }

    [Fact]
    public async Task ProgressInTheLastAttemptAllowsARetry()
    {
        await RunAsync(async () =>
        {
            await Step("a", Runs < 4 ? new IOException() : null);
            await Step("b", Runs == 4 ? new IOException() : null);
        });
        AssertSucceeded("a", "a", "a", "a", "b", "b");
    }

    [Fact]
    public async Task FinishedIterationsKeepNoFailuresOrRanks()
    {
        await RunAsync(async () =>
        {
            await LoopAsync("c", i => Record.ExceptionAsync(() => Task.WhenAll(Step($"a{i}", Declined), Step($"b{i}"))));
            Context.Outcome = JobOutcome.Dead("end");
        });
        AssertRejected("end");
        Assert.DoesNotMatch("failures|order", Parent.ResumeState!.Value.Text);
    }

    [Fact]
    public async Task AnotherErrorExplainsWhyTheStepDidNotRunAgain()
    {
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<StepException>(() => Step("sync", Declined));
            throw new FormatException();
        });
        AssertRejected("every retry receives the same StepException", runs: 4);
        Assert.Equal(["sync"], Ran);
    }

    [Fact]
    public async Task AFailedStepsNameCannotBeUsedAgain()
    {
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<StepException>(() => Step("a", Declined));
            await Step("a");
        });
        AssertRejected("To retry a step, set MaxAttempts");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ALoopThatCatchesEverythingStillEndsTheAttempt(bool isInStep)
    {
        await RunAsync(() => isInStep ? Context.StepAsync("outer", SpinAsync) : SpinAsync());
        AssertSucceeded("a", "a");

        async Task SpinAsync()
        {
            while (await Record.ExceptionAsync(() => Step("a", Runs == 1 ? new IOException() : null)) is not null) { }
        }
    }

    [Fact]
    public async Task ALongMessageIsTruncatedAndTheExplanationIsKept()
    {
        await RunAsync(() => Step("a", new PermanentFailureException("x" + string.Concat(Enumerable.Repeat("😀", 40_000)))));
        AssertRejected("The handler receives StepException");
    }

    [Fact]
    public async Task DetailsThatCannotBeStoredAreRejected()
    {
        await RunAsync(() => Step("a", new CardException { Details = JsonText.From(new string('x', 1 << 20)) }));
        AssertRejected("The error of step \"a\" would increase");
    }

    private async Task OrderAsync(Exception? shippingError)
    {
        await Step("charge");
        try
        {
            await Step("ship", shippingError);
        }
        catch (Exception)
        {
            await Step("refund");
            throw;
        }
    }

    private sealed class CardException() : PermanentFailureException("no");
}
