namespace RaftQueue.Client.Tests;

/// <summary>Tests steps and cursors against the real job store.</summary>
public sealed class StepTests : QueueFixture
{
    private static readonly Dictionary<string, Func<JobContext, Task>> Mistakes = new()
    {
        ["step name \"a\" is used twice"] = async context =>
        {
            await context.StepAsync("a", () => Task.CompletedTask);
            await context.StepAsync("a", () => Task.CompletedTask);
        },
        ["cursor name \"a\" is used twice"] = context => Task.FromResult((context.Cursor("a", 0), context.Cursor("a", 0))),
        ["step \"a\" cannot be serialized"] = context => context.StepAsync("a", () => Task.FromResult(typeof(int))),
        ["state to 1048577 bytes"] = context => context.StepAsync("a", () => Task.FromResult(new string('x', 1_048_559))),
        ["cursor \"a\" would increase"] = context =>
        {
            JobCursor<string> cursor = context.Cursor("a", "");
            cursor.Advance(new string('x', 600_000));
            cursor.Advance(new string('中', 400_000));
            return Task.CompletedTask;
        },
        ["resume state was rejected"] = context => context.StepAsync("a", () => Task.FromResult(JsonText.Parse("\"\\ud83d\""))),
        ["Step \"a\" adds a follow-up job"] = context => context.StepAsync("a", () => Task.Run(() => context.Then("next", 1))),
    };

    private readonly List<string> _ran = [];

    public static TheoryData<string> MistakeErrors => [.. Mistakes.Keys];

    [Fact]
    public async Task ARetrySkipsFinishedStepsAndContinuesAtTheCursor()
    {
        Handle = async (_, context, _) =>
        {
            await context.StepAsync("a", () => Run("a"));
            int charged = await context.StepAsync("b", () => Run("b", 40 + context.Attempt));
            for (JobCursor<int> item = context.Cursor("a", 0); item.Value < 4; item.Advance(item.Value + 1))
            {
                if (item.Value == 2 && context.Attempt == 1)
                    throw new IOException("down");
                await Run($"{item.Value}");
            }

            await context.StepAsync("c", () => Run("c"));
            context.Then("work", charged, new() { Delay = TimeSpan.FromDays(1) });
        };
        await EnqueueAndRunAsync();
        Assert.Equal("""{"steps":{"a":null,"b":41},"cursors":{"a":2}}""", Queue.Jobs[0].ResumeState?.Text);

        Clock.Advance(TimeSpan.FromMinutes(1));
        await Queue.RunDueJobsAsync();
        Assert.Equal(["a", "b", "0", "1", "2", "3", "c"], _ran);
        Assert.Equal([1, 41], Queue.Payloads<int>("work"));
        Assert.Equal((JobState.Succeeded, null), (Queue.Jobs[0].State, Queue.Jobs[0].ResumeState));
    }

    [Fact]
    public async Task ConcurrentStepsAreStoredBeforeTheyReturn()
    {
        Handle = (_, context, _) => Parallel.ForAsync(0, 20, async (i, token) =>
            {
                await context.StepAsync($"s{i}", () => Task.FromResult(i));
                JobInfo? job = await Client.GetJobAsync(context.Job.Id, cancellationToken: token);
                Assert.Contains($"\"s{i}\":{i}", job!.ResumeState?.Text, StringComparison.Ordinal);
            });
        await EnqueueAndRunAsync();
        Assert.Equal((JobState.Succeeded, null), (Queue.Jobs[0].State, Queue.Jobs[0].Error));
    }

    [Fact]
    public async Task AStepReturnsWhatAReplayWould()
    {
        object? result = null;
        Handle = async (_, context, _) => result = await context.StepAsync("a", () => Task.FromResult<object>(1));
        await EnqueueAndRunAsync();
        Assert.Equal(1, Assert.IsType<System.Text.Json.JsonElement>(result).GetInt32());
    }

    [Fact]
    public async Task TheClusterAcceptsTheLargestStateThatTheClientDoes()
    {
        Handle = (_, context, _) => context.StepAsync("a", () => Task.FromResult(new string('x', 1_048_558)));
        await EnqueueAndRunAsync();
        Assert.Equal([JobState.Succeeded], States);
    }

    [Theory]
    [MemberData(nameof(MistakeErrors))]
    public async Task AMistakeFailsTheJobPermanentlyEvenIfTheHandlerCatchesIt(string error)
    {
        Handle = (_, context, _) => Record.ExceptionAsync(() => Mistakes[error](context));
        await EnqueueAndRunAsync();
        Assert.Equal([JobState.Dead], States);
        Assert.Contains(error, Queue.Jobs[0].Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"steps":{"a":1},"future":{"a":1}}""")]
    [InlineData("7")]
    [InlineData("""{"steps":[]}""")]
    [InlineData("""{"waits":{"w":{"first":"0","count":1}}}""")]
    [InlineData("""{"waits":{"w":{"first":0,"count":0,"failed":{"0":1}}}}""")]
    public async Task AnUnknownStateIsLeftForANewerWorker(string state)
    {
        Handle = async (_, context, _) => await context.StepAsync($"{await Run("handler", 1)}", () => Run("a", 1));
        await Client.EnqueueAsync("work", 1);
        JobInfo leased = Assert.Single(await Client.Leases.LeaseAsync(new LeaseRequest(["work"])));
        await Client.Leases.ReleaseAsync(new Release(leased.Lease!.Token!) { ResumeState = JsonText.Parse(state) });
        await Queue.RunDueJobsAsync();
        JobInfo job = Queue.Jobs[0];
        Assert.Equal((JobState.Scheduled, 0, state), (job.State, job.Attempt, job.ResumeState?.Text));
        Assert.Empty(_ran);
    }

    [Theory]
    [InlineData("""{"waits":{"w":{"first":0,"count":1}}}""", "no longer has the dependencies")]
    [InlineData("""{"steps":{"a":"text"}}""", "cannot be read as System.Int32")]
    public async Task AStateThatDoesNotMatchFailsTheJobUntilItIsCleared(string state, string error)
    {
        Handle = (_, context, _) => context.StepAsync("a", () => Run("a", 1));
        string id = (await Client.EnqueueAsync("work", 1)).Id;
        JobInfo leased = Assert.Single(await Client.Leases.LeaseAsync(new LeaseRequest(["work"])));
        await Client.Leases.ReleaseAsync(new Release(leased.Lease!.Token!) { ResumeState = JsonText.Parse(state) });
        await Queue.RunDueJobsAsync();
        Assert.Equal((JobState.Dead, state), (Queue.Jobs[0].State, Queue.Jobs[0].ResumeState?.Text));
        Assert.Contains(error, Queue.Jobs[0].Error, StringComparison.Ordinal);
        Assert.Empty(_ran);

        await Client.ChangeAsync(id, new JobChange { ClearResumeState = true });
        await Client.RetryAsync(id);
        await Queue.RunDueJobsAsync();
        Assert.Equal([JobState.Succeeded], States);
    }

    [Fact]
    public async Task ACancelledJobStopsAtItsNextStep()
    {
        Handle = async (_, context, _) =>
        {
            await context.StepAsync("a", () => (Task)Client.CancelAsync(context.Job.Id));
            await context.StepAsync("b", () => Run("b"));
        };
        await EnqueueAndRunAsync();
        Assert.Empty(_ran);

        // Whether the first step is stored depends on whether an extension reports the cancellation before its body ends.
        Assert.Equal([JobState.Cancelled], States);
    }

    private Task Run(string name) => Run(name, 0);

    private Task<int> Run(string name, int result)
    {
        _ran.Add(name);
        return Task.FromResult(result);
    }

    private async Task EnqueueAndRunAsync()
    {
        await Client.EnqueueAsync("work", 1);
        await Queue.RunDueJobsAsync();
    }
}
