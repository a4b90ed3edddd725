using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

/// <summary>An HTTP client for a RaftQueue cluster. The client is thread-safe; create one instance and reuse it.</summary>
/// <remarks>
/// The client fails over to the next server if one is unavailable or has no leader, and retries requests that are safe to repeat.
/// Enqueues carry an <c>Idempotency-Key</c>, so retrying one with an unknown outcome does not create a duplicate job.
/// </remarks>
public sealed partial class RaftQueueClient : IRaftQueueClient, IDisposable
{
    private readonly RaftQueueClientOptions _options;
    private readonly ApiClient _api;

    /// <summary>Creates a client with a copy of the options. It connects when it is first used.</summary>
    /// <exception cref="ArgumentException">An option is invalid. The message names it.</exception>
    public RaftQueueClient(RaftQueueClientOptions options)
    {
        _options = options = ClientOptionsRules.Snapshot(options);
        _api = new ApiClient(options);
        Administration = new RaftQueueAdministrationClient(_api);
        Leases = new RaftQueueLeaseClient(_api, options);
    }

    /// <summary>Creates a client for the given servers with default options.</summary>
    public RaftQueueClient(params IReadOnlyList<Uri> servers)
        : this(new RaftQueueClientOptions { Servers = servers }) { }

    /// <summary>Gets the client that manages queues, limits, tokens and the cluster over this client's connections.</summary>
    public RaftQueueAdministrationClient Administration { get; }

    /// <summary>Gets the client that leases and acknowledges jobs without a worker, over this client's connections.</summary>
    public RaftQueueLeaseClient Leases { get; }

    internal ApiClient Api => _api;

    public void Dispose() => _api.Dispose();

    /// <summary>Returns whether both clients use the same cluster. Test queues differ only in their handlers.</summary>
    internal bool HasSameServers(RaftQueueClient other) =>
        _options.HttpMessageHandler == other._options.HttpMessageHandler
        && _options.Servers.ToHashSet().SetEquals(other._options.Servers);

    /// <summary>
    /// Lists a job's dependencies in the order of <see cref="NewJob.DependsOn"/>, including all results regardless of their size.
    /// </summary>
    /// <exception cref="RaftQueueException">The job does not exist (<c>job_not_found</c>).</exception>
    public IAsyncEnumerable<JobDependency> ListDependenciesAsync(string id, CancellationToken cancellationToken = default) =>
        _api.PagesAsync(JobPath(id) + "/dependencies?limit=1000", cancellationToken).SelectMany(page => page.Dependencies!);

    /// <inheritdoc/>
    public Task<JobInfo?> CancelAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Delete, JobPath(id)),
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );

    /// <inheritdoc/>
    public Task<JobInfo?> ChangeAsync(string id, JobChange change, CancellationToken cancellationToken = default)
    {
        ApiRequest request = Post(JobPath(id), change, ClientJson.Relaxed.JobChange, NewKey()) with
        {
            Method = HttpMethod.Patch,
            IfVersion = change.IfVersion,
        };
        return _api.FindAsync(request, "job_not_found", ClientJson.Default.JobInfo, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<JobInfo?> RetryAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Post, JobPath(id) + "/retry") { IdempotencyKey = NewKey() },
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );

    /// <summary>
    /// Like <see cref="RetryAsync"/>, but also accepts a job that has succeeded and has messages. A dead or cancelled
    /// job can only keep its messages.
    /// </summary>
    public Task<JobInfo?> RetryWithMessagesAsync(
        string id,
        MessageHandling messages,
        CancellationToken cancellationToken = default
    ) => SendRetryAsync(id, new RetryRequest(Force: false, Messages: messages), ifVersion: null, cancellationToken);

    /// <summary>Retries a job without waiting for cancelled dependencies, if it runs after their failure.</summary>
    internal Task<JobInfo?> ForceRetryAsync(string id) => SendRetryAsync(id, new RetryRequest(Force: true), ifVersion: null);

    /// <summary>Retries a job with another resume state, unless it has changed since it was read.</summary>
    internal Task<JobInfo?> RetryWithStateAsync(JobInfo job, JsonText state) =>
        SendRetryAsync(job.Id, new RetryRequest(Force: false, state), job.Version);

    private Task<JobInfo?> SendRetryAsync(
        string id,
        RetryRequest body,
        long? ifVersion,
        CancellationToken cancellationToken = default
    ) =>
        _api.FindAsync(
            Post(JobPath(id) + "/retry", body, ClientJson.Default.RetryRequest, NewKey()) with
            {
                IfVersion = ifVersion,
            },
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );
}
