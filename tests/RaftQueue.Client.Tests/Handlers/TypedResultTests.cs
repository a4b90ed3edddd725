using System.Reflection;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;

namespace RaftQueue.Client.Tests;

/// <summary>Handlers return results, which are written and read with the client's options.</summary>
public sealed class TypedResultTests
{
    private static readonly JsonSerializerOptions SnakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public sealed record Receipt(int SeatNumber);

    [Theory]
    [InlineData("single")]
    [InlineData("scanned")]
    [InlineData("batch")]
    public async Task TheResultIsStored(string registration)
    {
        var services = new ServiceCollection();
        JobInfo job = await RunAsync(
            registration switch
            {
                "single" => services.AddJobHandler<int, Booker>("work"),
                "scanned" => services.AddJobHandlers(new BookerAssembly(), "work"),
                _ => services.AddBatchJobHandler<int, BatchBooker>("work"),
            }
        );
        Assert.Equal("""{"seat_number":7}""", job.Result?.Text);
    }

    [Fact]
    public async Task ANullResultSucceeds()
    {
        JobInfo job = await RunAsync(With(_ => Task.FromResult<Receipt?>(null)));
        Assert.Equal((JobState.Succeeded, null), (job.State, job.Result));
    }

    [Fact]
    public async Task AnExplicitOutcomeTakesPrecedence()
    {
        JobInfo job = await RunAsync(
            With(context =>
            {
                context.Outcome = JobOutcome.Dead("sold out");
                return Task.FromResult(1);
            })
        );
        Assert.Equal((JobState.Dead, "sold out", null), (job.State, job.Error, job.Result));
    }

    [Fact]
    public async Task MiddlewareSeesTheResultOfEachCall()
    {
        int calls = 0;
        JobInfo job = await RunAsync(With(_ => Task.FromResult(++calls)).AddSingleton<IJobMiddleware, CallTwice>());
        Assert.Equal("2", job.Result?.Text);
    }

    [Fact]
    public async Task AValueThatCannotBeStoredMakesTheJobDead()
    {
        Assert.Equal(JobState.Dead, (await RunAsync(With(_ => Task.FromResult(double.NaN)))).State);
        JobInfo job = await RunAsync(With(_ => Task.FromResult<object>(JobOutcome.Release())));
        Assert.Equal(JobState.Dead, job.State);
        Assert.Contains("Assign it to JobContext.Outcome", job.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ATypeThatLosesDataFailsTheAttemptBeforeTheHandlerRuns()
    {
        int calls = 0;
        JobInfo job = await RunAsync(With(_ => Task.FromResult(new Stack<int>([++calls]))));
        Assert.Equal((0, 1, false), (calls, job.Failures, job.IsFinished));
    }

    [Fact]
    public async Task AParentReadsTheResultsOfItsChildren()
    {
        IServiceCollection services = With(async context =>
        {
            NewJob[] children = [NewJob.Of(3) with { Queue = "seats" }];
            JobDependency child = Assert.Single(await context.WaitForJobsAsync("seats", children));
            Assert.Equal([new Receipt(3)], context.GetDependencyResults<Receipt>());
            return context.GetDependencyResult<Receipt>(child)!.SeatNumber;
        });
        Assert.Equal("3", (await RunAsync(services.AddJobHandler<int, Booker>("seats"))).Result?.Text);
    }

    private static IServiceCollection With<T>(Func<JobContext, Task<T>> handle) =>
        new ServiceCollection().AddSingleton(new ResultHandler<T>(handle)).AddJobHandler<int, ResultHandler<T>>("work");

    private static async Task<JobInfo> RunAsync(IServiceCollection services)
    {
        await using ServiceProvider provider = services.AddTestQueue(SnakeCase).BuildServiceProvider();
        TestQueue queue = provider.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("work", 7);
        await queue.RunDueJobsAsync();
        return queue.Jobs[0];
    }

    private sealed class Booker : IJobHandler<int, Receipt>
    {
        public Task<Receipt> HandleAsync(int job, JobContext context, CancellationToken cancellationToken) =>
            Task.FromResult(new Receipt(job));
    }

    private sealed class BatchBooker : IBatchJobHandler<int>
    {
        public Task HandleAsync(IReadOnlyList<BatchJob<int>> jobs, CancellationToken cancellationToken)
        {
            jobs[0].Context.SetResult(new Receipt(jobs[0].Payload));
            return Task.CompletedTask;
        }
    }

    private sealed class BookerAssembly : Assembly
    {
        public override Type[] GetTypes() => [typeof(Booker)];
    }

    private sealed class CallTwice : IJobMiddleware
    {
        public async Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken)
        {
            await next();
            Assert.Equal(JobOutcome.Done(JsonText.From(1)), context.Outcome);
            await next();
        }
    }
}
