namespace RaftQueue.Testing.Tests;

/// <summary>Tests the replay of exceptions that cannot be stored completely.</summary>
public sealed class InexactFailureTests : ResumingFixture
{
    [Theory]
    [InlineData("wait")]
    [InlineData("throw")]
    [InlineData("return")]
    public async Task ARunThatMissesAStoredStepIsRejected(string branch)
    {
        await RunAsync(async () =>
        {
            var failure = await Assert.ThrowsAsync<ServiceException>(() => Step("card", new ServiceException()));
            await Step("log");
            if (failure.Response is not null)
                await Step("wallet");
            else if (branch == "wait")
                await Wait("invoice");
            else if (branch == "throw")
                throw failure;
            FailFirstRun();
        });
        AssertRejected("step \"card\" was replayed without its Response", runs: 2);
        Assert.Equal(["card", "log", "wallet"], Ran);
    }

    [Fact]
    public async Task NewStepsMayRunBeforeTheStoredOnesAreReached()
    {
        await RunAsync(async () =>
        {
            await Assert.ThrowsAsync<ServiceException>(() => Step("card", new ServiceException()));
            if (Runs > 1)
                await Step("sibling");
            await Context.StepAsync("outer", () => Step("wallet"));
            FailFirstRun();
        });
        AssertSucceeded("card", "wallet", "sibling");
    }

    [Fact]
    public async Task UncaughtFailuresOfConcurrentStepsAreRetried()
    {
        await RunAsync(async () =>
        {
            var gate = new TaskCompletionSource();
            Task both = Task.WhenAll(Context.StepAsync("a", CallAsync), Context.StepAsync("b", CallAsync));
            gate.SetResult();
            await Task.WhenAny(both);
            if (Runs != 2)
                await Step("third");
            await both;

            async Task CallAsync()
            {
                await gate.Task;
                if (Runs == 1)
                    throw new UnknownException<int, int>();
            }
        });
        AssertSucceeded("third");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TheStepsThatHandledARetriedFailureNeedNotBeReached(bool isCardFirst)
    {
        await RunAsync(async () =>
        {
            if (isCardFirst)
                await Record.ExceptionAsync(() => Step("card", new ServiceException()));
            if (await Record.ExceptionAsync(() => Step("sync", Runs == 1 ? new IOException() : null)) is { } failure)
            {
                await Step("alert");
                throw failure;
            }

            if (!isCardFirst)
                await Record.ExceptionAsync(() => Step("card", new ServiceException()));
            await Wait("w");
        });
        AssertSucceeded(isCardFirst ? ["card", "sync", "alert", "sync"] : ["sync", "alert", "sync", "card"]);
    }

    [Fact]
    public async Task TwoLevelsOfCausesAreRestored()
    {
        await RunAsync(async () =>
        {
            var original = new HttpRequestException("a", new IOException("b", new TimeoutException("c")));
            Exception failure = await Record.ExceptionAsync(() => Step("card", original));
            await Wait("w");
            Assert.Equal("c", Assert.IsType<TimeoutException>(failure.InnerException?.InnerException).Message);
        });
        AssertSucceeded("card");
    }

    private sealed class ServiceException : Exception
    {
        public object? Response { get; } = new();
    }

    /// <summary>A class with several type arguments is never restored.</summary>
    private sealed class UnknownException<TFirst, TSecond>() : Exception($"{typeof(TFirst)} {typeof(TSecond)}");
}
