namespace RaftQueue.Client.Tests;

/// <summary>Tests that no step that was called is lost silently.</summary>
public sealed class CalledStepTests : ResumingFixture
{
    [Theory]
    [InlineData(null)]
    [InlineData("sleep")]
    [InlineData("wait")]
    public async Task AnUnawaitedStepIsRetriedBeforeTheJobSucceedsOrWaits(string? kind)
    {
        await RunAsync(async () =>
        {
            var overtaken = new TaskCompletionSource();
            _ = Context.StepAsync("mail", async () =>
            {
                await overtaken.Task;
                await Task.Delay(50);
                FailFirstRun();
                Ran.Add("mail");
            });
            await Step("quick");
            overtaken.SetResult();
            if (kind is not null)
                await Use(kind);
        });
        AssertSucceeded("quick", "mail");
        Assert.Equal(2, Parent.Attempt);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AStepAfterALateRaceIsReplayedOrNamed(bool isInStep)
    {
        await RunAsync(async () =>
        {
            await Step($"order {await (isInStep ? Context.StepAsync("race", RaceAsync) : RaceAsync())}");
            await Use("sleep");
        });
        string warnings = await ReadWarningsAsync();
        if (isInStep)
        {
            AssertSucceeded("fast", "order fast");
            Assert.Empty(warnings);
        }
        else
        {
            Assert.Contains("without replaying these stored steps: \"order fast\".", warnings, StringComparison.Ordinal);
        }

        async Task<string> RaceAsync()
        {
            var decided = new TaskCompletionSource();
            (Task slow, Task fast) = (Context.StepAsync("slow", () => decided.Task), Step("fast"));

            // Other work, which outlasts a replay but not the slow body.
            await (Runs == 1 ? fast : slow);
            Task winner = await Task.WhenAny(slow, fast);
            decided.SetResult();
            return winner == slow ? "slow" : "fast";
        }
    }

    [Fact]
    public async Task AStepThatWasNotReplayedIsNamedUnlessACursorContainsIt()
    {
        await RunAsync(async () =>
        {
            if (Runs > 1)
                return;
            await Step("gone");
            await LoopAsync("rows", row => Step($"row {row}"));
            FailFirstRun();
        });
        Assert.Contains("stored steps: \"gone\".", await ReadWarningsAsync(), StringComparison.Ordinal);
    }

    private async Task<string> ReadWarningsAsync()
    {
        JobLog? log = await Client.Administration.GetJobLogsAsync(Parent.Id);
        return string.Join('\n', log!.Lines.Where(line => line.Level == "warning").Select(line => line.Message));
    }
}
