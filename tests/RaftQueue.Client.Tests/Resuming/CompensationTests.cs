namespace RaftQueue.Client.Tests;

/// <summary>The handler receives one step's final error while another step is still running.</summary>
public sealed class CompensationTests : ResumingFixture
{
    private readonly TaskCompletionSource<Task> _refund = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ARefundWaitsForTheChargeAndItsRetries(bool failsOnce)
    {
        await RunSagaAsync(async () =>
        {
            await Task.WhenAny(await _refund.Task, Task.Delay(200));
            if (failsOnce)
                FailFirstRun();
            await Step("capture");
        });
        AssertSucceeded("reserve", "capture", "refund");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheWaitEndsIfTheRunningStepAwaitsTheNewOne()
    {
        await RunSagaAsync(_refund.Task.Unwrap);
        AssertSucceeded("reserve", "refund");
        Assert.Contains("after waiting 60 s", Assert.Single(await WarningsAsync()), StringComparison.Ordinal);
    }

    private Task RunSagaAsync(Func<Task> charge) =>
        RunAsync(async () =>
        {
            Task charging = Context.StepAsync("charge", charge);
            try
            {
                await Step("reserve", new PermanentFailureException("Sold out"));
                await charging;
            }
            catch (StepException)
            {
                Task refund = Step("refund");
                _refund.TrySetResult(refund);
                await refund;
            }
        });
}
