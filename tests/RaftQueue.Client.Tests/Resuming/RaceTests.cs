namespace RaftQueue.Client.Tests;

/// <summary>Tests that concurrent steps complete in the same order in every run.</summary>
public sealed class RaceTests : ResumingFixture
{
    private readonly TaskCompletionSource _decided = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData("wait")]
    [InlineData("sleep")]
    public async Task TheWinnerIsPaidAfterASuspension(string kind)
    {
        await RunAsync(async () =>
        {
            string winner = await RaceAsync(() => Step("inner"));
            await Use(kind);
            await Step($"pay-{winner}");
        });
        AssertSucceeded("inner", "pay-fast");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReturnWaitsForTheLoser(bool isInStep)
    {
        await RunAsync(() => isInStep ? Context.StepAsync("race", Race) : Race());
        AssertSucceeded("inner");
        Assert.Equal(1, Runs);

        Task Race() => RaceAsync(() => Step("inner"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ALosingBranchDoesNotContinuePastAReturnOrAWait(bool waits)
    {
        await RunAsync(async () =>
        {
            await Task.WhenAny(BranchAsync(), Step("fast"));
            _decided.SetResult();
            if (waits)
                await Wait("w");
        });
        if (waits)
            AssertRejected("runs concurrently with step \"second\"");
        else
            AssertSucceeded("fast");

        async Task BranchAsync()
        {
            await Context.StepAsync("first", () => _decided.Task);
            await Step("second");
        }
    }

    [Fact]
    public async Task AWaitForAnEventYieldsToALosersError()
    {
        await RunAsync(async () =>
        {
            string id = await Context.CreateExternalAsync("event", TimeSpan.FromDays(7));
            await RaceAsync(() => Runs == 1 ? throw new IOException() : Task.CompletedTask);
            await Context.WaitForEventAsync("answer", id);
        });
        Assert.Equal((JobState.Blocked, 2), (Parent.State, Runs));
    }

    [Fact]
    public async Task ALoserMayBeCancelledIfThatErrorIsFinal()
    {
        await RunAsync(async () =>
        {
            using var losers = new CancellationTokenSource();
            var options = new StepOptions { FinalErrors = [typeof(OperationCanceledException)] };
            await Task.WhenAny(Context.StepAsync("slow", _ => Task.Delay(Timeout.Infinite, losers.Token), options), Step("fast"));
            await losers.CancelAsync();
            await Wait("w");
        });
        AssertSucceeded("fast");
        Assert.Equal(1, Parent.Attempt);
    }

    [Fact]
    public async Task BranchesInterleaveInTheSameWayInEveryRun()
    {
        var orders = new List<string>();
        await RunAsync(async () =>
        {
            var order = new List<string>();
            await Task.WhenAll(Enumerable.Range(0, 6).Select(branch => BranchAsync(branch, order)));
            orders.Add(string.Join(' ', order));
            if (Runs < 20)
                Context.Outcome = JobOutcome.Release(TimeSpan.FromSeconds(1));
        });
        Assert.Equal(Enumerable.Repeat(orders[0], 20), orders);

        async Task BranchAsync(int branch, List<string> order)
        {
            for (int i = 0; i < 4; i++)
            {
                await Context.StepAsync($"{branch}.{i}", () => Task.Delay((branch + i) % 3 * 5)).ConfigureAwait(false);
                order.Add($"{branch}.{i}");
            }
        }
    }

    [Fact]
    public async Task WhenEachYieldsTheOriginalOrder()
    {
        var names = new List<string>();
        await RunAsync(async () =>
        {
            Task slow = Context.StepAsync("slow", () => _decided.Task);
            await foreach (Task step in Task.WhenEach(slow, Step("fast")))
            {
                names.Add(step == slow ? "slow" : "fast");
                _decided.TrySetResult();
            }

            FailFirstRun();
        });
        Assert.Equal(["fast", "slow", "fast", "slow"], names);
    }

    [Fact]
    public async Task AReplayDoesNotWaitForAStepThatWasNotCalled()
    {
        await RunAsync(async () =>
        {
            await (Runs == 1 ? Task.WhenAll(Step("a"), Step("b")) : Step("b"));
            FailFirstRun();
        });
        AssertSucceeded("a", "b");
    }

    [Fact]
    public async Task ASynchronousErrorDoesNotStopItsSiblings()
    {
        await RunAsync(() => Task.WhenAll(Step("a", Runs == 1 ? new IOException() : null), Step("b")));
        AssertSucceeded("a", "b", "a");
    }

    [Fact]
    public async Task AHandlerMayBlockOnSteps()
    {
        await RunAsync(async () =>
        {
            Block(Step("a"), Step("b"));
            await Step("c");
            Block(Step("d"));
            FailFirstRun();
        });
        AssertSucceeded("a", "b", "c", "d");

        static void Block(params Task[] steps) => Task.WaitAll(steps);
    }

    [Fact]
    public async Task AHandlerMayBlockOnTheLoser()
    {
        await RunAsync(async () =>
        {
            Task slow = Context.StepAsync("slow", () => _decided.Task);
            await Task.WhenAny(slow, Step("fast"));
            _decided.SetResult();
            Block(slow);
            await Step("pay");
        });
        AssertSucceeded("fast", "pay");

        static void Block(Task step) => step.Wait();
    }

    [Fact]
    public async Task TheWinnerStaysIfTheHandlerBlocksBeforeItActs()
    {
        await RunAsync(async () =>
        {
            (Task slow, Task fast) = (Context.StepAsync("slow", () => _decided.Task), Step("fast"));
            if (Runs > 1)
                await Task.Delay(50);
            string winner = await Task.WhenAny(slow, fast) == slow ? "slow" : "fast";

            // The loser finishes while the handler waits, as it might for the lock of a log.
            if (_decided.TrySetResult())
                Thread.Sleep(300);
            await Step($"pay-{winner}");
            FailFirstRun();
        });
        AssertSucceeded("fast", "pay-fast");
    }

    private async Task<string> RaceAsync(Func<Task> finishLoser)
    {
        Task slow = Context.StepAsync("slow", async () =>
        {
            await _decided.Task;
            await finishLoser();
        });
        Task winner = await Task.WhenAny(slow, Context.StepAsync("fast", () => Task.CompletedTask));
        _decided.TrySetResult();
        return winner == slow ? "slow" : "fast";
    }
}
