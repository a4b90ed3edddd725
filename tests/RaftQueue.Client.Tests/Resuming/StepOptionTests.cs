namespace RaftQueue.Client.Tests;

/// <summary>Tests the options that make a step's error final.</summary>
public sealed class StepOptionTests : ResumingFixture
{
    [Fact]
    public async Task AttemptsAreCountedAcrossRunsAndRestartAfterARetry()
    {
        await RunAsync(() => Context.StepAsync("a", _ => throw new IOException(), new StepOptions { MaxAttempts = 2 }));
        AssertRejected("failed permanently: IOException", runs: 2);
        await RetryAsync();
        AssertRejected("failed permanently: IOException", runs: 4);
    }

    [Theory]
    [InlineData(typeof(IOException), 1)]
    [InlineData(typeof(FormatException), 4)]
    public async Task FinalErrorsMatchSubclasses(Type final, int runs)
    {
        await RunAsync(() => Context.StepAsync("a", _ => throw new FileNotFoundException(), new() { FinalErrors = [final] }));
        AssertRejected("failed permanently: FileNotFoundException", runs);
    }

    [Theory]
    [InlineData("throws")]
    [InlineData("returns")]
    [InlineData("inner step")]
    public async Task ATimeoutIsTheErrorHoweverTheBodyEnds(string ending)
    {
        var options = new StepOptions { MaxAttempts = 2, Timeout = TimeSpan.FromMilliseconds(20) };
        Func<CancellationToken, Task> body = ending switch
        {
            "throws" => HangAsync,
            "returns" => token => Record.ExceptionAsync(() => HangAsync(token)),
            _ => _ => Context.StepAsync("inner", HangAsync),
        };
        await RunAsync(() => Context.StepAsync("a", body, options));
        AssertRejected("Step \"a\" failed permanently: TimeoutException", runs: 2);
    }

    [Fact]
    public async Task ACancellationIsNotTheStepsError()
    {
        await RunAsync(() => Context.StepAsync("a", CancelAsync, new StepOptions { MaxAttempts = 1 }));
        Assert.Equal((JobState.Cancelled, null), (Parent.State, Parent.ResumeState));

        async Task CancelAsync(CancellationToken cancellationToken)
        {
            await Client.CancelAsync(Context.Job.Id, cancellationToken: CancellationToken.None);
            await HangAsync(cancellationToken);
        }
    }

    [Theory]
    [InlineData("MaxAttempts")]
    [InlineData("Timeout")]
    [InlineData("FinalErrors")]
    public async Task AnInvalidOptionIsRejected(string option)
    {
        StepOptions options = option switch
        {
            "MaxAttempts" => new() { MaxAttempts = 0 },
            "Timeout" => new() { Timeout = TimeSpan.MaxValue },
            _ => new() { FinalErrors = [typeof(string)] },
        };
        await RunAsync(() => Context.StepAsync("a", _ => Task.CompletedTask, options));
        AssertRejected($"{option} must");
    }

    private static Task HangAsync(CancellationToken cancellationToken) => Task.Delay(Timeout.Infinite, cancellationToken);
}
