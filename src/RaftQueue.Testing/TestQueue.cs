using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Testing;

/// <summary>
/// An in-process queue for tests. It records the jobs that the application enqueues and runs the application's handlers, one job
/// at a time, when the test requests it. Nothing runs in the background, and the test controls the clock.
/// </summary>
public sealed class TestQueue : IDisposable
{
    private readonly IServiceProvider _services;
    private readonly TestServer _server;
    private readonly IReadOnlyList<JobHandlers> _queues;

    internal TestQueue(IServiceProvider services, TimeProvider time)
    {
        _services = services;
        _queues = JobHandlers.Of(services.GetServices<JobHandlers.Registration>());
        _server = new TestServer(time);
        Client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri("http://test-queue.invalid/")],
                Handler = _server,
                EnqueueFilter = JobHandlers.CreateEnqueueFilter(services),
            }
        );
    }

    /// <summary>
    /// Gets the client that the application uses instead of a real cluster client. It supports enqueuing and reading jobs, and
    /// creating and running schedules. Other calls fail with an error that says they are unsupported.
    /// </summary>
    public RaftQueueClient Client { get; }

    /// <summary>
    /// Gets the current state of all jobs, in enqueue order. The progress that a handler reports is visible only while the
    /// handler runs. A finished job shows no progress, like a short-running job in a real cluster.
    /// </summary>
    public IReadOnlyList<Job> Jobs => _server.Jobs;

    /// <summary>
    /// Gets the schedules that the application has created, by name. They do not create jobs automatically; call
    /// <see cref="RaftQueueClient.RunScheduleAsync"/> to create one.
    /// </summary>
    public IReadOnlyDictionary<string, NewSchedule> Schedules => _server.Schedules;

    public void Dispose()
    {
        Client.Dispose();
        _server.Dispose();
    }

    /// <summary>Returns the payloads of a queue's jobs, excluding jobs of a type other than <typeparamref name="T"/>.</summary>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public IReadOnlyList<T> Payloads<T>(string queue) =>
        [.. Jobs.Where(job => job.Queue == queue && HasType(job, typeof(T))).Select(Client.ReadPayload<T>)];

    /// <summary>
    /// Runs the handlers of all due jobs, including jobs that those handlers enqueue, until no due job is left. A failed job is
    /// due again only after its backoff, so advance the clock to run the next attempt. Named limits are not enforced.
    /// </summary>
    /// <returns>The number of attempts that ran.</returns>
    /// <exception cref="InvalidOperationException">No handler is registered for a due job.</exception>
    public async Task<int> RunDueJobsAsync(CancellationToken cancellationToken = default)
    {
        int runs = 0;
        for (; _server.Lease() is { } run; runs++)
        {
            JobHandlers.Registration handler = _queues.FirstOrDefault(queue => queue.Queue == run.Job.Queue)?.Find(run.Job.Type)
                ?? throw new InvalidOperationException(
                    $"No handler is registered for jobs of type {run.Job.Type ?? "null"} in queue {run.Job.Queue}."
                );
            JobOutcome outcome = await HandleAsync(handler, run, cancellationToken).ConfigureAwait(false);
            while (_server.TryFinish(run, outcome) is { } refusal)
                outcome = await Client.WithRejectedFollowUpsAsync(run, outcome, refusal).ConfigureAwait(false);
        }

        return runs;
    }

    private static bool HasType(Job job, Type type) =>
        job.Type is null || job.Type == JobTypes.NameOf(type) || JobTypes.DerivedTypesOf(type).ContainsKey(job.Type);

    private async Task<JobOutcome> HandleAsync(JobHandlers.Registration handler, JobRun run, CancellationToken cancellationToken)
    {
        try
        {
            return await Client
                .WithFollowUpsAsync(
                    run,
                    await JobHandlers.HandleAsync(handler, _services, run, cancellationToken).ConfigureAwait(false)
                )
                .ConfigureAwait(false);
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            return await Client.WithFollowUpsAsync(run, JobOutcome.Failed(exception.ToString())).ConfigureAwait(false);
        }
    }
}
