using System.Runtime.ExceptionServices;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Testing;

/// <summary>
/// The context for one run of a handler in a unit test, without a server or a worker:
/// <c>var context = new TestJobContext(); await new Mailer().HandleAsync(mail, context, default);</c>. Afterwards, inspect
/// <see cref="JobContext.Outcome"/>, <see cref="JobContext.Progress"/> and <see cref="FollowUps"/>.
/// </summary>
/// <remarks>
/// Steps and cursors work as in a worker, and a sleep returns at once. Waits and external jobs throw
/// <see cref="InvalidOperationException"/>, because they need a <see cref="TestQueue"/>. Middleware does not run, and no server
/// validates the follow-up jobs.
/// </remarks>
public sealed class TestJobContext : JobContext
{
    private static readonly ServiceProvider NoServices = new ServiceCollection().BuildServiceProvider();

    private readonly LocalRun _run;
    private readonly IRaftQueueClient? _client;
    private readonly JsonSerializerOptions? _json;
    private bool _hasRun;

    /// <summary>Creates the context of a job's first attempt.</summary>
    public TestJobContext()
        : this(new TestJobOptions()) { }

    /// <summary>Creates the context of the given job: <c>new TestJobContext(new() { Attempt = 3 })</c>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The attempt or the maximum number of attempts is less than 1.</exception>
    public TestJobContext(TestJobOptions options)
        : this(new LocalRun(options), options) { }

    private TestJobContext(LocalRun run, TestJobOptions options)
        : base(run.RunningJob, options.Services ?? NoServices) =>
        (_run, _client, _json) = (run, options.Client, options.JsonSerializerOptions);

    /// <summary>Gets the client from <see cref="TestJobOptions.Client"/>.</summary>
    /// <exception cref="InvalidOperationException">That option is not set.</exception>
    public override IRaftQueueClient Client =>
        _client ?? throw new InvalidOperationException("The handler uses JobContext.Client. Set TestJobOptions.Client.");

    /// <summary>Gets the token to pass to the handler, which <see cref="Cancel"/> signals.</summary>
    public CancellationToken CancellationToken => _run.HandlerToken;

    /// <summary>Gets the jobs that were passed to <c>Then</c>, in order. A worker enqueues them if the run succeeds.</summary>
    public IReadOnlyList<NewJob> FollowUps => FollowUpsFor(JobOutcome.Done());

    /// <summary>Gets the jobs that were passed to <c>ThenIfDead</c>, in order. A cancelled job has none.</summary>
    public IReadOnlyList<NewJob> FollowUpsIfDead => FollowUpsFor(JobOutcome.Dead(""));

    /// <summary>Gets the messages from <see cref="BatchJob{TJob}.Log"/>. Those of an <c>ILogger</c> are not captured.</summary>
    public IReadOnlyList<string> Logs =>
        [.. (RunningJob.Logs?.FinalBatch() ?? []).Where(line => line.Level != "step").Select(line => line.Message)];

    /// <summary>
    /// Gets the finished steps, final errors and cursor positions so far. To test the job's next run, pass this as the
    /// <see cref="TestJobOptions.ResumeState"/> of another context.
    /// </summary>
    public JsonText? ResumeState => RunningJob.State?.Next()?.State ?? Job.ResumeState;

    /// <summary>Returns the payloads of <see cref="FollowUps"/>, excluding jobs of another type.</summary>
    public IReadOnlyList<T> GetFollowUpPayloads<T>() =>
        [.. FollowUps.Select(AsStored).Where(job => TestQueue.HasType(job, typeof(T))).Select(WorkerClient.ReadPayload<T>)];

    /// <summary>Returns the result that <see cref="RunAsync"/> or <see cref="JobContext.SetResult"/> has stored.</summary>
    /// <exception cref="InvalidOperationException">The outcome has no result.</exception>
    public T GetResult<T>() =>
        Outcome is JobOutcome.Success { Result: { } result }
            ? result.To(GetTypeInfo<T>())!
            : throw new InvalidOperationException(
                $"The outcome has no result. A handler's return value is stored only by RunAsync. The outcome is {Outcome}."
            );

    /// <summary>Returns a job with this context, for a batch handler. Each job of a batch needs its own context.</summary>
    public BatchJob<TJob> ToBatchJob<TJob>(TJob payload) => new(RoundTrip(payload), this, CancellationToken);

    /// <summary>Gives the job a message for <see cref="JobContext.ReceiveAsync"/>, which otherwise times out at once.</summary>
    public void AddMessage<T>(string name, T payload)
    {
        int index = _run.Messages.Count(message => message.Name == name);
        _run.Messages.Add(new ListedMessage(name, index, JsonText.From(payload, GetTypeInfo<T>()), DateTimeOffset.UtcNow));
    }

    /// <summary>Cancels the job: <see cref="CancellationToken"/> is signaled, and steps and cursors throw.</summary>
    public void Cancel() => _run.Cancel();

    /// <summary>
    /// Acts as if the worker were stopping: the next step or cursor advance throws <see cref="JobInterruptedException"/>.
    /// </summary>
    public void StopWorker() => _run.Stop();

    /// <summary>
    /// Runs a handler, and sets <see cref="JobContext.Outcome"/> as a worker would. Unlike a direct call, this passes the payload
    /// and the result through JSON, waits for pending steps, and throws the original exception of a step that fails the attempt.
    /// The handler's own exception is also rethrown.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The handler has broken a rule of steps, for example by not awaiting one, or this context has already been run.
    /// </exception>
    public async Task RunAsync<TJob>(IJobHandler<TJob> handler, TJob job)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (Interlocked.Exchange(ref _hasRun, true))
            throw new InvalidOperationException("A context represents one run. Create another one with this ResumeState.");
        TJob payload = RoundTrip(job);

        // A worker has no synchronization context, and the test's would change the order of concurrent steps.
        (JobOutcome outcome, bool hasThrown) = await Task.Run(() => CallAsync(handler, payload)).ConfigureAwait(false);
        if (RunningJob.FindResumable() is { } resumable)
        {
            outcome = await resumable.FinishAsync(outcome, hasThrown).ConfigureAwait(false);
            if (RunningJob.IsPermanentFailure(outcome))
                resumable.OnDying();
        }

        Outcome = outcome;
        if (outcome is JobOutcome.Failure { Exception: { } exception })
            ExceptionDispatchInfo.Throw(exception);
    }

    private async Task<(JobOutcome Outcome, bool HasThrown)> CallAsync<TJob>(IJobHandler<TJob> handler, TJob payload)
    {
        try
        {
            StepGate.EnterHandler();
            Task handling = handler.HandleAsync(payload, this, CancellationToken);
            if (await Task.WhenAny(handling, RunningJob.Abandoned.Task).ConfigureAwait(false) != handling)
                return (await RunningJob.Abandoned.Task.ConfigureAwait(false), false);
            await handling.ConfigureAwait(false);
            return (Outcome, false);
        }
        catch (Exception exception)
        {
            return (RunningJob.FailureOf(exception), true);
        }
    }

    private IReadOnlyList<NewJob> FollowUpsFor(JobOutcome outcome) =>
        [.. RunningJob.FollowUpsFor(outcome).Select(followUp => followUp.Job.For(_json))];

    private JobInfo AsStored(NewJob job) => Job with { Type = job.Type, Payload = job.Payload };

    private T RoundTrip<T>(T payload) => WorkerClient.ReadPayload<T>(AsStored(WorkerClient.ItemToJob(payload, options: null)));
}
