namespace RaftQueue.Client.Tests;

/// <summary>Tests what middleware and the job's log see of steps.</summary>
public sealed class StepMiddlewareTests() : ResumingFixture(new ClassifyingMiddleware())
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MiddlewareClassifiesTheOriginalError(bool isCaught)
    {
        var error = new FormatException();
        await RunAsync(() => isCaught ? Record.ExceptionAsync(() => Step("a", error)) : Step("a", error));
        AssertRejected("malformed");
    }

    [Fact]
    public async Task MiddlewareCannotMakeAFailedStepSucceed()
    {
        await RunAsync(() => Step("a", Runs == 1 ? new ArithmeticException() : null));
        AssertSucceeded("a", "a");
    }

    [Fact]
    public async Task TheHandlerCannotReplaceAStepsFailure()
    {
        await RunAsync(async () =>
        {
            if (await Record.ExceptionAsync(() => Step("a", Runs == 1 ? new IOException() : null)) is not null)
                throw new PermanentFailureException("gave up");
        });
        AssertSucceeded("a", "a");
    }

    [Fact]
    public async Task TheLogShowsEachStepSleepAndWaitOnce()
    {
        await RunAsync(async () =>
        {
            await Step("a\"", Runs == 1 ? new IOException("down") : null);
            await Record.ExceptionAsync(() => Step("b", new PermanentFailureException("no")));
            await Wait("w");
            await Context.SleepAsync("s", TimeSpan.FromSeconds(2));
        });
        JobLog? log = await Client.Administration.GetJobLogsAsync(Parent.Id);
        Assert.Collection(
            log!.Lines.Where(line => line.Level == "step").Select(line => line.Message),
            line => Assert.Matches("""^Step "a\\"" failed after \d+ ms: IOException: down$""", line),
            line => Assert.Matches("""^Step "a\\"" succeeded after \d+ ms$""", line),
            line => Assert.Matches("""^Step "b" failed permanently after \d+ ms: PermanentFailureException: no\n.""", line),
            line => Assert.Equal("Wait \"w\" started", line),
            line => Assert.Equal("Wait \"w\" ended", line),
            line => Assert.Equal("Sleep \"s\" started for 2000 ms", line)
        );
    }

    private sealed class ClassifyingMiddleware : IJobMiddleware
    {
        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            try
            {
                await next();
            }
            catch (FormatException)
            {
                context.Outcome = JobOutcome.Dead("malformed");
            }
            catch (ArithmeticException)
            {
                context.Outcome = JobOutcome.Done();
            }
        }
    }
}
