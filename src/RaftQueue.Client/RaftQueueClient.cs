using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>An HTTP client for a RaftQueue cluster. The client is thread-safe; create one instance and reuse it.</summary>
/// <remarks>
/// The client fails over to the next server if one is unavailable or has no leader, and retries requests that are safe to repeat.
/// Enqueues carry an <c>Idempotency-Key</c>, so retrying one with an unknown outcome does not create a duplicate job.
/// </remarks>
public sealed partial class RaftQueueClient : IDisposable
{
    /// <summary>How long a cancelled lease request may spend releasing the jobs that it was granted.</summary>
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(2);

    // Matches the server's own timeout for a checkpoint request.
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The job fields that are requested when jobs are listed without their content.</summary>
    private const string SummaryFields =
        "queue,type,state,reason,priority,attempt,maxAttempts,failures,runs,version,createdAt,runAt,startedAt,finishedAt,"
        + "schedule,scheduledFor,origin,movedTo,group,limits,limit,uniqueKey,tags,progress,error,cancelRequested,lease";

    private readonly RaftQueueClientOptions _options;
    private readonly ApiClient _api;
    private volatile bool _leasesFromSeveralShards;

    public RaftQueueClient(RaftQueueClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _api = new ApiClient(options);
        _ack = new(
            _api,
            options,
            "ack",
            acks => new LeaseItems { Acks = acks },
            ack => CountBytes(ack.Result) + Length(ack.Then) + Length(ack.Logs)
        );
        _nack = new(
            _api,
            options,
            "nack",
            nacks => new LeaseItems { Nacks = nacks },
            nack => (nack.Error?.Length ?? 0) + CountBytes(nack.ResumeState) + Length(nack.Then) + Length(nack.Logs)
        );
        _extend = new(
            _api,
            options,
            "extend",
            extends => new LeaseItems { Extends = extends },
            extend => (extend.Progress?.Text.Length ?? 0) + CountBytes(extend.ResumeState) + Length(extend.Logs)
        );
        _writeState = _extend.WithOwnBatches();
        _release = new(
            _api,
            options,
            "release",
            releases => new LeaseItems { Releases = releases },
            release => (release.Reason?.Length ?? 0) + CountBytes(release.ResumeState) + Length(release.Then)
        );
        _reschedule = new(
            _api,
            options,
            "reschedule",
            again => new LeaseItems { Reschedules = again },
            again => CountBytes(again.Payload) + Length(again.Then) + Length(again.Logs)
        );
    }

    /// <summary>Creates a client for the given servers with default options.</summary>
    public RaftQueueClient(params IReadOnlyList<Uri> servers)
        : this(new RaftQueueClientOptions { Servers = servers }) { }

    internal ApiClient Api => _api;

    public void Dispose() => _api.Dispose();

    /// <summary>
    /// Leases jobs. Returns as soon as at least one job is available, or returns an empty list after
    /// <see cref="LeaseRequest.Wait"/>.
    /// </summary>
    /// <remarks>
    /// Retries use the same <c>Idempotency-Key</c>, so a lost response does not lose leases, unless the queues belong to
    /// different shards.
    /// </remarks>
    /// <param name="request">The queues and lease options.</param>
    /// <param name="cancellationToken">
    /// Cancels the wait. The client first spends up to two seconds releasing any jobs that were granted.
    /// </param>
    /// <exception cref="OperationCanceledException">
    /// The call was cancelled. If granted jobs may not have been released, the inner exception gives the reason.
    /// </exception>
    public async Task<IReadOnlyList<JobInfo>> LeaseAsync(LeaseRequest request, CancellationToken cancellationToken = default) =>
        (await FinishAndLeaseAsync(request, NewLeaseKey(request), isRepeat: false, cancellationToken).ConfigureAwait(false)).Jobs;

    /// <summary>
    /// Reports the outcomes of finished jobs (<see cref="LeaseRequest.Finish"/>) and leases new jobs in one request. If a request
    /// with outcomes fails and certainly had no effect, it is not retried. The caller can then report the outcomes in a separate
    /// request, which the server may still accept.
    /// </summary>
    internal async Task<LeaseReply> FinishAndLeaseAsync(
        LeaseRequest request,
        string? key,
        bool isRepeat,
        CancellationToken cancellationToken
    )
    {
        ApiRequest keyed = ApiRequest.ForLease(request, key) with
        {
            FailFast = request.Finish is not null && !isRepeat,
            IsNewPoll = key is not null && !isRepeat,
        };
        try
        {
            return await SendLeaseRequestAsync(keyed, request.Finish, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception)
            when (key is not null && request.Queues.Count > 1 && exception.Errors.Any(error => error.Pointer == "/queues"))
        {
            // The server rejects an idempotency key if the queues belong to different shards, so retry without the key.
            LeaseReply reply = await SendLeaseRequestAsync(
                    ApiRequest.ForLease(request, key: null),
                    request.Finish,
                    cancellationToken
                )
                .ConfigureAwait(false);
            _leasesFromSeveralShards = true;
            return reply;
        }
        catch (OperationCanceledException)
            when (key is not null && (keyed.WasSent || isRepeat) && cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(
                "The lease request was cancelled.",
                await ReleaseGrantedJobsAsync(request, key).ConfigureAwait(false),
                cancellationToken
            );
        }
    }

    internal string? NewLeaseKey(LeaseRequest request) =>
        request.Queues.Count == 1 || !_leasesFromSeveralShards ? NewKey() : null;

    /// <summary>Returns a job, or null if it does not exist. To detect a failure, use <see cref="JobInfo.HasFailed"/>.</summary>
    /// <param name="id">The job id.</param>
    /// <param name="wait">How long the server waits for the job to finish before it responds.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<JobInfo?> GetJobAsync(string id, TimeSpan wait = default, CancellationToken cancellationToken = default)
    {
        string path = JobPath(id) + (wait > TimeSpan.Zero ? $"?waitMs={MillisecondsConverter.ToMilliseconds(wait)}" : "");
        return FindAsync(
            new ApiRequest(HttpMethod.Get, path) { Wait = wait },
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );
    }

    /// <summary>
    /// Cancels a job and returns it, or returns null if it does not exist. The job becomes <see cref="JobState.Cancelled"/>
    /// immediately, unless it is running: then it stays <see cref="JobState.Leased"/> with <see cref="JobInfo.CancelRequested"/> set.
    /// </summary>
    /// <exception cref="RaftQueueException">The job has already succeeded or is dead (<c>wrong_state</c>).</exception>
    public Task<JobInfo?> CancelAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(new ApiRequest(HttpMethod.Delete, JobPath(id)), "job_not_found", ClientJson.Default.JobInfo, cancellationToken);

    /// <summary>
    /// Cancels a job immediately, even if it is running, and returns it, or returns null if it does not exist. The job's permits,
    /// group and unique key are freed, although its handler continues until the worker notices that the lease has ended.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job has already succeeded or is dead (<c>wrong_state</c>).
    /// </exception>
    public Task<JobInfo?> ForceCancelAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Delete, $"{JobPath(id)}?force=true"),
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );

    /// <summary>Updates a job. Returns the updated job, or null if it does not exist.</summary>
    /// <param name="id">The job id.</param>
    /// <param name="change">The values to change.</param>
    /// <param name="ifVersion">If set, the job is only updated if its <see cref="JobInfo.Version"/> has this value.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    /// <exception cref="RaftQueueException">
    /// The job is leased, or a due time was given for a finished job (<c>wrong_state</c>); or the job has a different version
    /// (<c>version_mismatch</c>).
    /// </exception>
    public Task<JobInfo?> ChangeAsync(
        string id,
        JobChange change,
        long? ifVersion = null,
        CancellationToken cancellationToken = default
    )
    {
        ApiRequest request = Post(JobPath(id), change, ClientJson.Relaxed.JobChange, NewKey()) with
        {
            Method = HttpMethod.Patch,
            IfVersion = ifVersion,
        };
        return FindAsync(request, "job_not_found", ClientJson.Default.JobInfo, cancellationToken);
    }

    /// <summary>
    /// Makes a dead, cancelled or succeeded job ready again and resets its attempt count. Returns null if the job does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job is not finished (<c>wrong_state</c>), or another job now holds its unique key (<c>unique_conflict</c>).
    /// </exception>
    public Task<JobInfo?> RetryAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Post, JobPath(id) + "/retry") { IdempotencyKey = NewKey() },
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );

    /// <summary>Retries a job without waiting for cancelled dependencies, if it runs after their failure.</summary>
    internal Task<JobInfo?> ForceRetryAsync(string id) => SendRetryAsync(id, new RetryRequest(Force: true), ifVersion: null);

    /// <summary>Retries a job with another resume state, unless it has changed since it was read.</summary>
    internal Task<JobInfo?> RetryWithStateAsync(JobInfo job, JsonText state) =>
        SendRetryAsync(job.Id, new RetryRequest(Force: false, state), job.Version);

    private Task<JobInfo?> SendRetryAsync(string id, RetryRequest body, long? ifVersion) =>
        FindAsync(
            Post(JobPath(id) + "/retry", body, ClientJson.Default.RetryRequest, NewKey()) with
            {
                IfVersion = ifVersion,
            },
            "job_not_found",
            ClientJson.Default.JobInfo,
            CancellationToken.None
        );

    /// <summary>
    /// Deletes all jobs in a queue that are not leased. Returns an operation id for <see cref="GetOperationAsync"/>, or null if
    /// the queue does not exist.
    /// </summary>
    public Task<string?> PurgeAsync(string queue, CancellationToken cancellationToken = default) =>
        StartOperationAsync(queue, "purge", cancellationToken);

    /// <summary>
    /// Redrives a queue: makes its dead jobs ready again and resets their attempt counts. Returns an id for tracking the progress
    /// with <see cref="GetOperationAsync"/>, or null if the queue does not exist.
    /// </summary>
    public Task<string?> RedriveAsync(string queue, CancellationToken cancellationToken = default) =>
        StartOperationAsync(queue, "redrive", cancellationToken);

    /// <summary>
    /// Pauses a queue, so that none of its jobs are leased until <see cref="ResumeAsync"/> is called. Other operations are
    /// unaffected. Creates the queue if it does not exist.
    /// </summary>
    public Task<QueueInfo> PauseAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.SendAsync(QueueRequest(queue, "pause"), ClientJson.Default.QueueInfo, cancellationToken);

    /// <summary>
    /// Resumes a queue that was paused with <see cref="PauseAsync"/>. Returns null if the queue does not exist.
    /// </summary>
    public Task<QueueInfo?> ResumeAsync(string queue, CancellationToken cancellationToken = default) =>
        FindAsync(QueueRequest(queue, "resume"), "queue_not_found", ClientJson.Default.QueueInfo, cancellationToken);

    /// <summary>
    /// Updates the settings of a queue, creating the queue if necessary. Settings that are null keep their current values.
    /// </summary>
    public Task<QueueInfo> ChangeQueueAsync(
        string queue,
        QueueSettings settings,
        CancellationToken cancellationToken = default
    ) =>
        SetQueueAsync(
            HttpMethod.Patch,
            queue,
            JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Relaxed.QueueSettings),
            cancellationToken
        );

    /// <summary>
    /// Replaces all settings of a queue, creating the queue if necessary. Settings that are null are reset to their defaults.
    /// </summary>
    public Task<QueueInfo> PutQueueAsync(string queue, QueueSettings settings, CancellationToken cancellationToken = default) =>
        SetQueueAsync(
            HttpMethod.Put,
            queue,
            JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Relaxed.QueueSettings),
            cancellationToken
        );

    /// <summary>Applies a JSON merge patch (RFC 7396), in which <c>null</c> resets a setting to its default.</summary>
    internal Task<QueueInfo> ChangeQueueAsync(string queue, JsonText settings) =>
        SetQueueAsync(HttpMethod.Patch, queue, Encoding.UTF8.GetBytes(settings.Text), CancellationToken.None);

    private Task<QueueInfo> SetQueueAsync(
        HttpMethod method,
        string queue,
        byte[] settings,
        CancellationToken cancellationToken
    ) =>
        _api.SendAsync(
            new ApiRequest(method, QueuePath(queue)) { Body = new(settings), IdempotencyKey = NewKey() },
            ClientJson.Default.QueueInfo,
            cancellationToken
        );

    /// <summary>
    /// Deletes a queue with its settings and finished jobs. With <paramref name="force"/>, unfinished jobs are deleted too.
    /// Returns false if the queue does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The queue has unfinished jobs and <paramref name="force"/> is false (<c>wrong_state</c>).
    /// </exception>
    public Task<bool> DeleteQueueAsync(string queue, bool force = false, CancellationToken cancellationToken = default) =>
        DeleteAsync($"{QueuePath(queue)}?force={(force ? "true" : "false")}", "queue_not_found", cancellationToken);

    /// <summary>Returns all queues, ordered by name.</summary>
    public async Task<IReadOnlyList<QueueInfo>> GetQueuesAsync(CancellationToken cancellationToken = default) =>
        await PagesAsync("v1/queues?limit=1000", cancellationToken)
            .SelectMany(page => page.Queues!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a queue, or null if it does not exist.</summary>
    public Task<QueueInfo?> GetQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, QueuePath(queue)),
            "queue_not_found",
            ClientJson.Default.QueueInfo,
            cancellationToken
        );

    /// <summary>Returns the cluster status as seen by the node that responds.</summary>
    public Task<ClusterInfo> GetClusterAsync(CancellationToken cancellationToken = default) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "v1/cluster"), ClientJson.Default.ClusterInfo, cancellationToken);

    /// <summary>
    /// Makes every reachable node write a checkpoint. This speeds up the next start, because less of the log must be replayed.
    /// </summary>
    public Task CheckpointAsync(CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            new ApiRequest(HttpMethod.Post, "v1/cluster/checkpoint")
            {
                IdempotencyKey = NewKey(),
                ProcessingTime = CheckpointTimeout,
            },
            cancellationToken
        );

    /// <summary>
    /// Backs up all jobs, queues and schedules, including every change that was acknowledged before the call. Use <c>raftqueue
    /// restore</c> to create a new cluster from the backup.
    /// </summary>
    /// <param name="destination">
    /// The stream to write to. A seekable one is truncated first, and again if the backup restarts on another server.
    /// </param>
    /// <param name="cancellationToken">Cancels the backup.</param>
    /// <exception cref="IOException">The backup was interrupted, and cannot restart because the stream cannot seek.</exception>
    public Task BackupAsync(Stream destination, CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            new ApiRequest(HttpMethod.Get, "v1/cluster/backup") { Destination = destination, ProcessingTime = CheckpointTimeout },
            cancellationToken
        );

    /// <summary>Sends a GET request and returns the JSON response. Use this for endpoints that have no typed method.</summary>
    /// <param name="path">The path and query without a leading slash, such as <c>v1/cluster?hashAt=100</c>.</param>
    /// <param name="wait">How long the request asks the server to wait, which is added to the request timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<JsonDocument> GetJsonAsync(
        string path,
        TimeSpan wait = default,
        CancellationToken cancellationToken = default
    )
    {
        ApiResponse response = await _api.SendAsync(new ApiRequest(HttpMethod.Get, path) { Wait = wait }, cancellationToken)
            .ConfigureAwait(false);
        return JsonDocument.Parse(response.Body, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
    }

    /// <summary>Returns a node's metrics in the Prometheus text format.</summary>
    internal async Task<string> GetMetricsAsync() =>
        Encoding.UTF8.GetString(
            (await _api.SendAsync(new ApiRequest(HttpMethod.Get, "metrics"), CancellationToken.None).ConfigureAwait(false)).Body
        );

    /// <summary>Enumerates the pages of a list. <paramref name="path"/> must already contain a query string.</summary>
    private async IAsyncEnumerable<Page> PagesAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? cursor = "";
        while (cursor is not null)
        {
            Page page = await _api.SendAsync(
                    new ApiRequest(HttpMethod.Get, path + cursor),
                    ClientJson.Default.Page,
                    cancellationToken
                )
                .ConfigureAwait(false);
            yield return page;
            cursor = page.Next is { } next ? "&cursor=" + Uri.EscapeDataString(next) : null;
        }
    }

    private async Task<LeaseReply> SendLeaseRequestAsync(
        ApiRequest request,
        LeaseItems? finish,
        CancellationToken cancellationToken
    )
    {
        ApiResponse response = await _api.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
            return response.Consume(body => ReplyReader.Leased(body, finish?.Tokens()));
        }
        catch (RaftQueueException)
        {
            return await NackUnreadableJobsAsync(response.Consume(ClientJson.Default.UnreadLeaseReply)).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Nacks the jobs that this client cannot deserialize, so that they do not fail the other jobs in the response.
    /// </summary>
    private async Task<LeaseReply> NackUnreadableJobsAsync(UnreadLeaseReply reply)
    {
        var jobs = new List<JobInfo>();
        var unreadable = new List<Nack>();
        foreach (JsonElement job in reply.Jobs)
        {
            try
            {
                jobs.Add(job.Deserialize(ClientJson.Default.JobInfo)!);
            }
            catch (JsonException exception)
            {
                unreadable.Add(
                    new Nack(
                        job.GetProperty("lease").GetProperty("token").GetString()!,
                        $"The client cannot read this job: {exception.Message}"
                    )
                );
            }
        }

        try
        {
            await NackAsync(unreadable, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RaftQueueException)
        {
            // Ignore the failure. If the nacks do not reach the server, the leases expire, which also counts as a failed attempt.
        }

        return new LeaseReply(jobs, reply.Results);
    }

    /// <summary>
    /// Releases any jobs that were leased to a cancelled lease request, and returns the error if that fails. The server may have
    /// leased jobs just as the connection closed, so the only way to find them is to repeat the request with the same idempotency
    /// key.
    /// </summary>
    internal async Task<RaftQueueException?> ReleaseGrantedJobsAsync(LeaseRequest request, string key)
    {
        using var timeout = new CancellationTokenSource(ReleaseTimeout);
        try
        {
            IReadOnlyList<JobInfo> jobs = (
                await SendLeaseRequestAsync(
                        ApiRequest.ForLease(request with { Wait = TimeSpan.Zero }, key),
                        request.Finish,
                        timeout.Token
                    )
                    .ConfigureAwait(false)
            ).Jobs;
            if (jobs.Count > 0)
                await ReleaseAsync([.. jobs.Select(job => new Release(job.Lease!.Token!))], timeout.Token).ConfigureAwait(false);
            return null;
        }
        catch (RaftQueueException exception)
        {
            return exception;
        }
        catch (OperationCanceledException exception)
        {
            const string text =
                "Timed out checking whether the last lease request was granted any jobs. "
                + "Any such jobs become available when their leases expire.";
            return new RaftQueueException("outcome_unknown", text, exception) { IsOutcomeUnknown = true };
        }
    }

    private async Task<string?> StartOperationAsync(string queue, string verb, CancellationToken cancellationToken) =>
        (
            await FindAsync(QueueRequest(queue, verb), "queue_not_found", ClientJson.Default.OperationReply, cancellationToken)
                .ConfigureAwait(false)
        )?.Operation;

    private static ApiRequest QueueRequest(string queue, string verb) =>
        new(HttpMethod.Post, $"{QueuePath(queue)}/{verb}") { IdempotencyKey = NewKey() };

    private static string QueuePath(string queue) => "v1/queues/" + Uri.EscapeDataString(queue);

    private static string JobPath(string id) => "v1/jobs/" + Uri.EscapeDataString(id);

    private static string NewKey() => Guid.NewGuid().ToString("N");

    private static ApiRequest Post<T>(string path, T body, JsonTypeInfo<T> type, string? key) =>
        new(HttpMethod.Post, path) { Body = RequestBody.Serialize(body, type), IdempotencyKey = key };

    private async Task<T?> FindAsync<T>(
        ApiRequest request,
        string notFound,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
        where T : class
    {
        try
        {
            return await _api.SendAsync(request, type, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            return null;
        }
    }

    /// <summary>Sends a DELETE request. Returns false if the resource does not exist.</summary>
    private async Task<bool> DeleteAsync(string path, string notFound, CancellationToken cancellationToken)
    {
        try
        {
            await _api.SendAsync(new ApiRequest(HttpMethod.Delete, path), cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            // If an earlier attempt had an unknown outcome, assume that it deleted the resource.
            return exception.IsOutcomeUnknown;
        }
    }
}
