using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Testing;

/// <summary>
/// An in-process queue for tests. It runs the server's job store and API in memory, on the test's clock. The application's
/// handlers run one job at a time, and only when the test requests it.
/// </summary>
public sealed class TestQueue : IDisposable, IAsyncDisposable
{
    private readonly InProcessNode _node;
    private readonly ProgressFirstHandler _handler;
    private readonly TestWorker _worker;
    private bool _isDisposed;

    internal TestQueue(IServiceProvider services, TimeProvider time, JsonSerializerOptions? json, string? clientName)
    {
        IReadOnlyList<JobHandlers> queues = JobHandlers.Of(services.GetServices<JobHandlers.Registration>(), clientName);
        var middleware = MiddlewarePipeline.Of(services);
        _node = new InProcessNode(time);
        _handler = new ProgressFirstHandler(this, _node.CreateHandler());
        Client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri(InProcessNode.Address)],
                HttpMessageHandler = _handler,
                JsonSerializerOptions = json,
                EnqueueMiddleware = middleware.EnqueueAsync,
                // No request is ever lost, so a retry would only delay a rejection, and a timeout would only disturb debugging.
                MaxRetryDuration = TimeSpan.Zero,
                RequestTimeout = TimeSpan.FromHours(1),
            }
        );
        try
        {
            _worker = new TestWorker(Client, queues, services);
            foreach (JobHandlers handlers in queues)
                handlers.CheckPayloadTypes(Client);
            foreach (DeclarationState declared in ClientDeclarations.Of(services, clientName).States)
                Store(declared);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Gets the client that the application uses instead of a real cluster client. Each call first completes the work that is due
    /// by the test's clock, such as firing schedules and expiring leases, and finishes all bulk operations.
    /// </summary>
    public RaftQueueClient Client { get; }

    /// <summary>
    /// Gets the current state of all jobs, in enqueue order. Finished jobs are kept, unless the job or its queue sets a retention
    /// period. They show no progress here, like a short-running job in a real cluster.
    /// </summary>
    public IReadOnlyList<JobInfo> Jobs =>
        ToList(
            Client
                .Administration.ListJobsAsync(new JobFilter(), new() { IncludeContent = false })
                // A listing omits the dependencies.
                .Select((JobInfo job, CancellationToken token) => new ValueTask<JobInfo?>(Client.GetJobAsync(job.Id, token)))
                .OfType<JobInfo>()
                .Select(job => job.IsFinished ? job with { Progress = null } : job)
        );

    /// <summary>
    /// Gets or sets the number of attempts after which <see cref="RunDueJobsAsync"/> fails, so that jobs that stay due forever do
    /// not hang the test. The default is 10,000.
    /// </summary>
    public int MaxRuns { get; set; } = 10_000;

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
            return;
        Client.Dispose();
        _handler.Dispose();
        await _node.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Returns the payloads of a queue's jobs, excluding jobs of a type other than <typeparamref name="T"/>.</summary>
    public IReadOnlyList<T> Payloads<T>(string queue) =>
        ToList(
            Client
                .Administration.ListJobsAsync(new JobFilter { Queue = queue })
                .Where(job => HasType(job, typeof(T)))
                .Select(job => Client.ReadPayload<T>(job))
        );

    /// <summary>
    /// Runs the handlers of all due jobs, including jobs that those handlers enqueue, until no job can start. A failed job is due
    /// again only after its backoff, and a rate limit frees permits only as time passes, so advance the clock to run such jobs.
    /// Paused queues are skipped, and so are dead letter queues without a handler. A job that is released without a delay returns
    /// to the front of its queue, so that queue is skipped for the rest of the call.
    /// </summary>
    /// <returns>The number of attempts that ran.</returns>
    /// <exception cref="InvalidOperationException">
    /// No handler is registered for a due job, or a job is still due after <see cref="MaxRuns"/> attempts.
    /// </exception>
    public Task<int> RunDueJobsAsync(CancellationToken cancellationToken = default) =>
        Task.Run(() => _worker.RunDueJobsAsync(MaxRuns, cancellationToken), cancellationToken);

    private void Store(DeclarationState declared)
    {
        Func<CancellationToken, Task> store = declared.Prepare(Client);
        try
        {
            Task.Run(() => store(CancellationToken.None)).GetAwaiter().GetResult();
        }
        catch (RaftQueueException exception)
        {
            throw new InvalidOperationException(declared.Describe(exception), exception);
        }
    }

    internal static bool HasType(JobInfo job, Type type) =>
        job.Type is null || job.Type == JobTypes.NameOf(type) || JobTypes.DerivedTypesOf(type).ContainsKey(job.Type);

    // Reads on the thread pool, because the caller's synchronization context is blocked.
    private static List<T> ToList<T>(IAsyncEnumerable<T> items) =>
        Task.Run(() => items.ToListAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>Makes every read see the latest progress of the running job.</summary>
    private sealed class ProgressFirstHandler(TestQueue queue, HttpMessageHandler node) : DelegatingHandler(node)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (request.Method == HttpMethod.Get)
                await queue._worker.ReportProgressAsync().ConfigureAwait(false);
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }
}
