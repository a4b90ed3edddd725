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
    public async Task TheWaitEndsIfTheRunningStepAwaitsTheNewOneAndLaterStepsDoNotWaitAgain()
    {
        var notified = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await RunAsync(async () =>
        {
            Task charging = Context.StepAsync("charge", ChargeAsync);
            await Assert.ThrowsAsync<StepException>(() => Step("reserve", new PermanentFailureException("Sold out")));
            await Step("refund");
            _refund.SetResult(Task.CompletedTask);
            await Step("notify");
            notified.SetResult();
            await charging;
        });
        AssertSucceeded("reserve", "refund", "notify", "charge");
        Assert.Equal(
            2,
            (await WarningsAsync()).Count(text => text.Contains("60 s after a final error", StringComparison.Ordinal))
        );

        async Task ChargeAsync()
        {
            await _refund.Task;
            await Task.WhenAny(notified.Task, Task.Delay(30_000));
            Ran.Add("charge");
        }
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
