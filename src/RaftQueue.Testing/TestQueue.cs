using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Testing;

/// <summary>
/// A queue in the test's own process: remembers what the program enqueues, and runs the program's handlers when the test says so, one job after
/// the other. Nothing happens by itself, and the time is the test's.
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
        Client = new RaftQueueClient(new RaftQueueClientOptions
        {
            Servers = [new Uri("http://test-queue.invalid/")],
            Handler = _server,
            AroundEnqueues = JobHandlers.AroundEnqueues(services),
        });
    }

    /// <summary>What the program has in the place of a client of a cluster. It enqueues and reads jobs, and sets up and runs schedules; other calls are errors that say so.</summary>
    public RaftQueueClient Client { get; }

    /// <summary>
    /// All jobs as they are now, in the order in which they were enqueued. They have progress while their handler runs; a finished one has none, as
    /// after a short run in a cluster.
    /// </summary>
    public IReadOnlyList<Job> Jobs => _server.Jobs;

    /// <summary>
    /// The schedules that the program has set up, by name. They make no jobs by themselves: <see cref="RaftQueueClient.RunScheduleAsync"/> makes one.
    /// </summary>
    public IReadOnlyDictionary<string, NewSchedule> Schedules => _server.Schedules;

    public void Dispose()
    {
        Client.Dispose();
        _server.Dispose();
    }

    /// <summary>The payloads of all jobs of a queue, without those of another type than <typeparamref name="T"/>.</summary>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public IReadOnlyList<T> Payloads<T>(string queue) =>
        [.. Jobs.Where(job => job.Queue == queue && HasType(job, typeof(T))).Select(Client.ReadPayload<T>)];

    /// <summary>
    /// Runs the handlers of all jobs that are due, also of those that the handlers enqueue, until none is left. A job that failed is due again after
    /// its back-off, so a test that wants to see the next attempt moves the clock first. Named limits hold nothing back.
    /// </summary>
    /// <returns>How many attempts ran.</returns>
    /// <exception cref="InvalidOperationException">There is no handler for a due job.</exception>
    public async Task<int> RunDueJobsAsync(CancellationToken cancel = default)
    {
        int runs = 0;
        for (; _server.Lease() is { } run; runs++)
        {
            JobHandlers.Registration handler = _queues.FirstOrDefault(queue => queue.Queue == run.Job.Queue)?.Find(run.Job.Type)
                ?? throw new InvalidOperationException($"There is no handler for jobs of type {run.Job.Type ?? "null"} of queue {run.Job.Queue}.");
            JobOutcome outcome = await HandleAsync(handler, run, cancel).ConfigureAwait(false);
            while (_server.TryFinish(run, outcome) is { } refusal)
                outcome = await Client.WithRefusedFollowUpsAsync(run, outcome, refusal).ConfigureAwait(false);
        }

        return runs;
    }

    private static bool HasType(Job job, Type type) =>
        job.Type is null || job.Type == JobTypes.NameOf(type) || JobTypes.DerivedTypesOf(type).ContainsKey(job.Type);

    private async Task<JobOutcome> HandleAsync(JobHandlers.Registration handler, JobRun run, CancellationToken cancel)
    {
        try
        {
            return await Client.WithFollowUpsAsync(run, await JobHandlers.HandleAsync(handler, _services, run, cancel).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception exception) when (!cancel.IsCancellationRequested)
        {
            return await Client.WithFollowUpsAsync(run, JobOutcome.Failed(exception.ToString())).ConfigureAwait(false);
        }
    }
}
