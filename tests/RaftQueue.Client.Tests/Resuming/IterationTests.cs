namespace RaftQueue.Client.Tests;

/// <summary>Tests that the code that a cursor or a finished step skips cannot lose work.</summary>
public sealed class IterationTests : ResumingFixture
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AFollowUpInALoopIsRejected(bool ifDead)
    {
        await RunAsync(() => LoopAsync("user", _ =>
            {
                Action<string, NewJob> then = ifDead ? Context.ThenIfDead : Context.Then;
                then("work", NewJob.Of(1));
                return Task.CompletedTask;
            }));
        AssertRejected("Add follow-up jobs after the loop");
        Assert.Null(Parent.ResumeState);
    }

    [Fact]
    public async Task CodeBeforeTheFirstReadIsNotPartOfTheLoop()
    {
        await RunAsync(async () =>
        {
            foreach (JobCursor<int> cursor in new[] { Context.Cursor("a", 0), Context.Cursor("b", 0) })
            {
                Context.Then("work", 1);
                while (cursor.Value < 2)
                    cursor.Advance(cursor.Value + 1);
            }

            FailFirstRun();
            await Step("last");
        });
        AssertSucceeded("last");
        Assert.Equal([0, 1, 1], Queue.Payloads<int>("work"));
    }

    [Fact]
    public async Task AdvancingPastARunningStepIsRejected()
    {
        var gate = new TaskCompletionSource();
        await RunAsync(async () =>
        {
            await Record.ExceptionAsync(() => LoopAsync("c", i => Task.FromResult(Context.StepAsync($"s{i}", () => gate.Task))));
            gate.SetResult();
        });
        AssertRejected("advances while step \"s0\" is running");
    }

    [Fact]
    public async Task AdvancingInAnotherScopeIsRejected()
    {
        await RunAsync(() =>
        {
            JobCursor<int> cursor = Context.Cursor("c", 0);
            return Context.StepAsync("s", () => Task.Run(() => cursor.Advance(1)));
        });
        AssertRejected("where it was not opened");
    }

    [Fact]
    public async Task AnInnerCursorThatWasOpenedBeforeTheLoopIsRejected()
    {
        await RunAsync(() =>
        {
            JobCursor<int> row = Context.Cursor("row", 0);
            return LoopAsync("file", _ => Task.Run(() => row.Advance(row.Value + 1)));
        });
        AssertRejected("cursors \"file\" and \"row\"");
    }

    [Fact]
    public async Task AnInnerCursorThatOutlivesItsIterationIsRejected()
    {
        JobCursor<int>? row = null;
        await RunAsync(() => LoopAsync("file", _ => Task.Run(() => (row ??= Context.Cursor("row", 0)).Advance(1))));
        AssertRejected("cursors \"row\" and \"file\"");
    }

    [Fact]
    public async Task NestedLoopsWithWaitsRunEachStepOnce()
    {
        await RunAsync(() => LoopAsync("file", file => LoopAsync($"row{file}", async row =>
                {
                    await Step($"{file}{row}");
                    await Wait($"{file}{row}");
                })));
        AssertSucceeded("00", "01", "10", "11");
    }

    [Fact]
    public async Task AConstantNameInALoopIsAlsoRejectedAfterResuming()
    {
        await RunAsync(() => LoopAsync("c", i => i == 1 && Runs == 1 ? throw new IOException() : Step("send")));
        AssertRejected("\"send\" is used twice", runs: 2);
        Assert.Equal(
            """{"steps":{"send":null},"cursors":{"c":1},"contains":{"cursor:c":["step:send"]}}""",
            Parent.ResumeState?.Text
        );
    }

    [Fact]
    public async Task TheSameNameInTwoStepsIsAlsoRejectedAfterResuming()
    {
        await RunAsync(async () =>
        {
            await Context.StepAsync("a", () => Context.StepAsync("middle", () => Step("inner")));
            FailFirstRun();
            await Context.StepAsync("b", () => Step("inner"));
        });
        AssertRejected("\"inner\" is used twice", runs: 2);
    }

    [Theory]
    [InlineData(null, null, true)]
    [InlineData("", "", true)]
    [InlineData("start", "page", true)]
    [InlineData("start", "start", false)]
    public async Task AnAdvanceBackToTheInitialValueIsRejected(string? initial, string? next, bool isRejected)
    {
        await RunAsync(() =>
        {
            JobCursor<string?> cursor = Context.Cursor<string?>("page", initial);
            cursor.Advance(next);
            cursor.Advance(initial);
            return Task.CompletedTask;
        });
        if (isRejected)
            AssertRejected("advances to its initial value");
        else
            AssertSucceeded();
    }

    [Fact]
    public async Task AStepAfterAnEarlyReadIsReportedWithItsCause()
    {
        await RunAsync(async () =>
        {
            JobCursor<int> cursor = Context.Cursor("c", 0);
            int start = cursor.Value;
            await Step("count");
            cursor.Advance(start + 1);
            FailFirstRun();
        });
        AssertRejected("The step \"count\" is called after the first read of cursor \"c\"", runs: 2);
    }

    [Fact]
    public async Task ACaughtSuspensionDoesNotAdvanceTheCursor()
    {
        await RunAsync(() => LoopAsync("c", i => Record.ExceptionAsync(async () =>
                {
                    await Wait($"{i}");
                    await Step($"{i}");
                })));
        AssertSucceeded("0", "1");
    }

    [Fact]
    public async Task AStepWaitsForAnInnerStepThatItHasNotAwaited()
    {
        await RunAsync(async () =>
        {
            await Context.StepAsync("outer", Start);
            await Step("last");
        });
        AssertSucceeded("slow", "last");

        Task Start() => Task.FromResult(Context.StepAsync("slow", SlowAsync));

        async Task SlowAsync()
        {
            await Task.Delay(50);
            Ran.Add("slow");
        }
    }

    [Fact]
    public async Task ReturningWhileAStepRunsIsRejected()
    {
        await RunAsync(Start);
        AssertRejected("while step \"slow\" is running");

        Task Start() => Task.FromResult(Context.StepAsync("slow", UntilDecidedAsync));

        async Task UntilDecidedAsync()
        {
            while (Context.RunningJob.Resumable!.Outcome is null)
                await Task.Delay(5);
        }
    }
}
