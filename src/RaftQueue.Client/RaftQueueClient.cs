using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Speaks to a RaftQueue cluster over HTTP. It goes on to the next server when one is gone or has no leader, and repeats what may be
/// repeated: enqueues carry an Idempotency-Key, so an enqueue whose outcome is open is sent again without making a second job.
/// Thread-safe; make one and keep it.
/// </summary>
public sealed partial class RaftQueueClient : IDisposable
{
    /// <summary>How long a lease request that was cancelled may take to hand back what it was granted.</summary>
    private static readonly TimeSpan HandBackPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CheckpointPatience = TimeSpan.FromMinutes(10); // the server's own

    /// <summary>Of a job in a list without content.</summary>
    private const string ShortFields = "queue,type,state,reason,priority,attempt,maxAttempts,runs,version,createdAt,runAt,startedAt,finishedAt,"
        + "schedule,scheduledFor,origin,movedTo,group,limits,limit,uniqueKey,tags,progress,error,cancelRequested,lease";

    private readonly RaftQueueClientOptions _options;
    private readonly ApiClient _api;
    private volatile bool _leasesFromSeveralShards;

    public RaftQueueClient(RaftQueueClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _api = new ApiClient(options);
        _ack = new(_api, options, "ack", acks => new LeaseItems { Acks = acks }, ack => (ack.Result?.Text.Length ?? 0) + Length(ack.Then));
        _nack = new(_api, options, "nack", nacks => new LeaseItems { Nacks = nacks }, nack => (nack.Error?.Length ?? 0) + Length(nack.Then));
        _extend = new(_api, options, "extend", extends => new LeaseItems { Extends = extends }, extend => extend.Progress?.Text.Length ?? 0);
        _release = new(_api, options, "release", releases => new LeaseItems { Releases = releases }, _ => 0);
        _reschedule = new(_api, options, "reschedule", again => new LeaseItems { Reschedules = again }, again => (again.Payload?.Text.Length ?? 0) + Length(again.Then));
    }

    /// <summary>A client of these servers with everything else as it comes.</summary>
    public RaftQueueClient(params IReadOnlyList<Uri> servers)
        : this(new RaftQueueClientOptions { Servers = servers })
    {
    }

    /// <inheritdoc cref="ApiClient.AnsweredAt"/>
    internal long AnsweredAt => _api.AnsweredAt;

    public void Dispose() => _api.Dispose();

    /// <summary>
    /// Leases jobs. Answers as soon as there is one, and with none after <see cref="LeaseRequest.Wait"/>. The request is repeated under
    /// one Idempotency-Key, so a lost reply does not lose its leases; not where its queues are of several shards.
    /// </summary>
    /// <param name="request">What is asked for.</param>
    /// <param name="cancel">Ends the waiting; what was granted meanwhile is handed back first, for which two seconds are allowed.</param>
    /// <exception cref="OperationCanceledException">
    /// Its inner exception says why jobs may be left that were leased and not handed back, if that is so.
    /// </exception>
    public async Task<IReadOnlyList<Job>> LeaseAsync(LeaseRequest request, CancellationToken cancel = default) =>
        (await FinishAndLeaseAsync(request, cancel).ConfigureAwait(false)).Jobs;

    /// <summary>
    /// The same with the results of <see cref="LeaseRequest.Finish"/>. With that it ends as soon as it is certain that nothing was finished or leased:
    /// the verbs by themselves may be admitted all the same.
    /// </summary>
    internal async Task<LeaseReply> FinishAndLeaseAsync(LeaseRequest request, CancellationToken cancel)
    {
        string? key = request.Queues.Count == 1 || !_leasesFromSeveralShards ? NewKey() : null;
        ApiRequest keyed = ToApiRequest(request, key) with { EndsWhenRefused = request.Finish is not null };
        try
        {
            return await AskForJobsAsync(keyed, cancel).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (key is not null && request.Queues.Count > 1 && exception.Errors.Any(error => error.Pointer == "/queues"))
        {
            // A key goes with queues of one shard.
            LeaseReply reply = await AskForJobsAsync(ToApiRequest(request, key: null), cancel).ConfigureAwait(false);
            _leasesFromSeveralShards = true;
            return reply;
        }
        catch (OperationCanceledException) when (key is not null && keyed.WasSent && cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException("The lease request was cancelled.", await HandBackAsync(request, key).ConfigureAwait(false), cancel);
        }
    }

    /// <summary>A job, or null when there is none (any more).</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="wait">How long the server may hold the reply until the job is finished.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public Task<Job?> GetJobAsync(string id, TimeSpan wait = default, CancellationToken cancel = default)
    {
        string path = JobPath(id) + (wait > TimeSpan.Zero ? $"?waitMs={MillisecondsConverter.ToMilliseconds(wait)}" : "");
        return FindAsync(new ApiRequest(HttpMethod.Get, path) { Wait = wait }, "job_not_found", ClientJson.Default.Job, cancel);
    }

    /// <summary>
    /// Cancels a job: it is <see cref="JobState.Cancelled"/> at once, or still <see cref="JobState.Leased"/> with
    /// <see cref="Job.CancelRequested"/>. Null when there is no such job.
    /// </summary>
    /// <exception cref="RaftQueueException">Code <c>wrong_state</c>: it has succeeded or is dead.</exception>
    public Task<Job?> CancelAsync(string id, CancellationToken cancel = default) =>
        FindAsync(new ApiRequest(HttpMethod.Delete, JobPath(id)), "job_not_found", ClientJson.Default.Job, cancel);

    /// <summary>Gives a job other values. Returns it as it is then; null when there is no such job.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="change">What is to be different.</param>
    /// <param name="ifVersion">The only <see cref="Job.Version"/> that is changed; null for any.</param>
    /// <param name="cancel">Ends the waiting, not the request.</param>
    /// <exception cref="RaftQueueException">
    /// Code <c>wrong_state</c>: it is leased, or it is finished and a time was given; <c>version_mismatch</c>: it has changed meanwhile.
    /// </exception>
    public Task<Job?> ChangeAsync(string id, JobChange change, long? ifVersion = null, CancellationToken cancel = default)
    {
        ApiRequest request = Post(JobPath(id), change, ClientJson.Relaxed.JobChange, NewKey()) with { Method = HttpMethod.Patch, IfVersion = ifVersion };
        return FindAsync(request, "job_not_found", ClientJson.Default.Job, cancel);
    }

    /// <summary>Makes a dead, cancelled or succeeded job ready again, with attempt 0. Null when there is no such job.</summary>
    /// <exception cref="RaftQueueException">
    /// Code <c>wrong_state</c>: it is not finished; <c>unique_conflict</c>: another job has its unique key by now.
    /// </exception>
    public Task<Job?> RetryAsync(string id, CancellationToken cancel = default) =>
        FindAsync(new ApiRequest(HttpMethod.Post, JobPath(id) + "/retry") { IdempotencyKey = NewKey() }, "job_not_found", ClientJson.Default.Job, cancel);

    /// <summary>Deletes all jobs of a queue that are not leased. Returns the id to ask <see cref="GetOperationAsync"/> for; null when there is no such queue.</summary>
    public Task<string?> PurgeAsync(string queue, CancellationToken cancel = default) => OperateAsync(queue, "purge", cancel);

    /// <summary>Makes the dead jobs of a queue ready, with attempt 0. Returns as <see cref="PurgeAsync"/> does.</summary>
    public Task<string?> RedriveAsync(string queue, CancellationToken cancel = default) => OperateAsync(queue, "redrive", cancel);

    /// <summary>No job of the queue is leased until <see cref="ResumeAsync"/>; all else goes on. Creates the queue if there is none.</summary>
    public Task<QueueInfo> PauseAsync(string queue, CancellationToken cancel = default) =>
        _api.SendAsync(QueueRequest(queue, "pause"), ClientJson.Default.QueueInfo, cancel);

    /// <summary>Ends what <see cref="PauseAsync"/> began. Null when there is no such queue.</summary>
    public Task<QueueInfo?> ResumeAsync(string queue, CancellationToken cancel = default) =>
        FindAsync(QueueRequest(queue, "resume"), "queue_not_found", ClientJson.Default.QueueInfo, cancel);

    /// <summary>Changes settings of a queue, and creates it if there is none. What is absent stays as it is.</summary>
    public Task<QueueInfo> ChangeQueueAsync(string queue, QueueSettings settings, CancellationToken cancel = default) =>
        SetQueueAsync(HttpMethod.Patch, queue, JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Relaxed.QueueSettings), cancel);

    /// <summary>Sets all settings of a queue, and creates it if there is none. What is absent goes back to its default.</summary>
    public Task<QueueInfo> PutQueueAsync(string queue, QueueSettings settings, CancellationToken cancel = default) =>
        SetQueueAsync(HttpMethod.Put, queue, JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Relaxed.QueueSettings), cancel);

    /// <summary>With JSON, where <c>null</c> takes a single setting back to its default (RFC 7396).</summary>
    internal Task<QueueInfo> ChangeQueueAsync(string queue, JsonText settings) =>
        SetQueueAsync(HttpMethod.Patch, queue, Encoding.UTF8.GetBytes(settings.Text), CancellationToken.None);

    private Task<QueueInfo> SetQueueAsync(HttpMethod method, string queue, byte[] settings, CancellationToken cancel) =>
        _api.SendAsync(new ApiRequest(method, QueuePath(queue)) { Body = settings, IdempotencyKey = NewKey() }, ClientJson.Default.QueueInfo, cancel);

    /// <summary>Deletes a queue with its settings and finished jobs, with <paramref name="force"/> also with all others. False when there is none.</summary>
    /// <exception cref="RaftQueueException">Code <c>wrong_state</c>: it has jobs that are not finished.</exception>
    public Task<bool> DeleteQueueAsync(string queue, bool force = false, CancellationToken cancel = default) =>
        DeleteAsync($"{QueuePath(queue)}?force={(force ? "true" : "false")}", "queue_not_found", cancel);

    /// <summary>The jobs that fit, the oldest first or the newest. One that fits all the while comes exactly once.</summary>
    /// <param name="filter">Which jobs are meant; null for all.</param>
    /// <param name="newestFirst">By the time of enqueue.</param>
    /// <param name="withContent">False: without payload, headers, result and attempts, which the server need not read then.</param>
    /// <param name="cancel">Ends the list.</param>
    public IAsyncEnumerable<Job> ListJobsAsync(JobFilter? filter = null, bool newestFirst = false, bool withContent = true, CancellationToken cancel = default)
    {
        string path = $"v1/jobs?limit=1000{(newestFirst ? "&order=newest" : "")}{(withContent ? "" : "&fields=" + ShortFields)}{filter?.ToQuery()}";
        return PagesAsync(path, cancel).SelectMany(page => page.Jobs!);
    }

    /// <summary>Lists a job's dependencies in the order of <see cref="NewJob.DependsOn"/>, with all their results, however large.</summary>
    /// <exception cref="RaftQueueException">Code <c>job_not_found</c>: there is no such job.</exception>
    public IAsyncEnumerable<JobDependency> ListDependenciesAsync(string id, CancellationToken cancellationToken = default) =>
        PagesAsync(JobPath(id) + "/dependencies?limit=1000", cancellationToken).SelectMany(page => page.Dependencies!);

    /// <summary>Cancels, retries, deletes or moves all jobs that fit. Returns the id to ask <see cref="GetOperationAsync"/> for.</summary>
    /// <param name="filter">Which jobs are meant.</param>
    /// <param name="action">What is to become of them.</param>
    /// <param name="all">True where a filter without any criterion is meant to be one.</param>
    /// <param name="to">Of a move: the queue that they go to.</param>
    /// <param name="cancel">Ends the waiting, not the request.</param>
    public async Task<string> ChangeJobsAsync(JobFilter filter, BulkAction action, bool all = false, string? to = null, CancellationToken cancel = default)
    {
        JobFilter given = filter with { States = filter.States is { Count: > 0 } states ? states : null, Tags = filter.Tags is { Count: > 0 } tags ? tags : null };
        ApiRequest request = Post("v1/jobs/bulk", new BulkRequest(given, action, all, to), ClientJson.Relaxed.BulkRequest, NewKey());
        return (await _api.SendAsync(request, ClientJson.Default.OperationReply, cancel).ConfigureAwait(false)).Operation;
    }

    /// <summary>How far a purge or redrive is; null when there is none of this id (any more).</summary>
    public Task<OperationInfo?> GetOperationAsync(string id, CancellationToken cancel = default) => FindAsync(
        new ApiRequest(HttpMethod.Get, "v1/operations/" + Uri.EscapeDataString(id)), "operation_not_found", ClientJson.Default.OperationInfo, cancel);

    /// <summary>All queues, by name.</summary>
    public async Task<IReadOnlyList<QueueInfo>> GetQueuesAsync(CancellationToken cancel = default) =>
        await PagesAsync("v1/queues?limit=1000", cancel).SelectMany(page => page.Queues!).ToListAsync(cancel).ConfigureAwait(false);

    /// <summary>A queue, or null when there is none of this name.</summary>
    public Task<QueueInfo?> GetQueueAsync(string queue, CancellationToken cancel = default) =>
        FindAsync(new ApiRequest(HttpMethod.Get, QueuePath(queue)), "queue_not_found", ClientJson.Default.QueueInfo, cancel);

    /// <summary>The cluster as the node that answers sees it.</summary>
    public Task<ClusterInfo> GetClusterAsync(CancellationToken cancel = default) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "v1/cluster"), ClientJson.Default.ClusterInfo, cancel);

    /// <summary>Has every node that is reachable write a checkpoint: it starts faster then, because the log behind it is short.</summary>
    public Task CheckpointAsync(CancellationToken cancel = default) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Post, "v1/cluster/checkpoint") { IdempotencyKey = NewKey(), Work = CheckpointPatience }, cancel);

    /// <summary>
    /// Takes a backup of all jobs, queues and schedules, with all that was confirmed before the call. <c>raftqueue restore</c> makes a new cluster of it.
    /// </summary>
    /// <param name="to">Is emptied first, and again when another server has to begin anew.</param>
    /// <param name="cancel">Gives it up.</param>
    public Task BackUpAsync(Stream to, CancellationToken cancel = default) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "v1/cluster/backup") { Into = to, Work = CheckpointPatience }, cancel);

    /// <summary>Any GET of the server as JSON, for what this client has no type for.</summary>
    /// <param name="path">Path and query without a leading slash: <c>v1/cluster?hashAt=100</c>.</param>
    /// <param name="wait">How long the path asks the server to hold the reply.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public async Task<JsonDocument> GetJsonAsync(string path, TimeSpan wait = default, CancellationToken cancel = default)
    {
        ApiResponse response = await _api.SendAsync(new ApiRequest(HttpMethod.Get, path) { Wait = wait }, cancel).ConfigureAwait(false);
        return JsonDocument.Parse(response.Body, new JsonDocumentOptions { MaxDepth = ClientJson.MaxDepth });
    }

    /// <summary>What a node measures, as text for Prometheus.</summary>
    internal async Task<string> GetMetricsAsync() =>
        Encoding.UTF8.GetString((await _api.SendAsync(new ApiRequest(HttpMethod.Get, "metrics"), CancellationToken.None).ConfigureAwait(false)).Body);

    /// <param name="path">The list, with a query.</param>
    /// <param name="cancel">Ends the waiting.</param>
    private async IAsyncEnumerable<Page> PagesAsync(string path, [EnumeratorCancellation] CancellationToken cancel)
    {
        string? cursor = "";
        while (cursor is not null)
        {
            Page page = await _api.SendAsync(new ApiRequest(HttpMethod.Get, path + cursor), ClientJson.Default.Page, cancel).ConfigureAwait(false);
            yield return page;
            cursor = page.Next is { } next ? "&cursor=" + Uri.EscapeDataString(next) : null;
        }
    }

    private static ApiRequest ToApiRequest(LeaseRequest request, string? key) =>
        Post("v1/leases", request, ClientJson.Relaxed.LeaseRequest, key) with { Wait = request.Wait, IsWorkers = true };

    private async Task<LeaseReply> AskForJobsAsync(ApiRequest request, CancellationToken cancel)
    {
        ApiResponse response = await _api.SendAsync(request, cancel).ConfigureAwait(false);
        try
        {
            return response.Consume(ReplyReader.Leased);
        }
        catch (RaftQueueException)
        {
            return await LeaveOutUnreadableAsync(response.Consume(ClientJson.Default.UnreadLeaseReply)).ConfigureAwait(false);
        }
    }

    /// <summary>A job that this client cannot read must not take the others of the same reply with it: it is told as failed.</summary>
    private async Task<LeaseReply> LeaveOutUnreadableAsync(UnreadLeaseReply reply)
    {
        var jobs = new List<Job>();
        var unreadable = new List<Nack>();
        foreach (JsonElement job in reply.Jobs)
        {
            try
            {
                jobs.Add(job.Deserialize(ClientJson.Default.Job)!);
            }
            catch (JsonException wrong)
            {
                unreadable.Add(new Nack(job.GetProperty("lease").GetProperty("token").GetString()!, $"The client cannot read this job: {wrong.Message}"));
            }
        }

        try
        {
            await NackAsync(unreadable, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RaftQueueException)
        {
            // Where no server hears it the leases run out, which is a failed attempt as well.
        }

        return new LeaseReply(jobs, reply.Results);
    }

    /// <summary>
    /// Releases what a cancelled request was granted: a grant can cross with the end of the connection, and only a repeat tells of it.
    /// Returns what went wrong.
    /// </summary>
    private async Task<RaftQueueException?> HandBackAsync(LeaseRequest request, string key)
    {
        using var patience = new CancellationTokenSource(HandBackPatience);
        try
        {
            IReadOnlyList<Job> jobs = (await AskForJobsAsync(ToApiRequest(request with { Wait = TimeSpan.Zero }, key), patience.Token).ConfigureAwait(false)).Jobs;
            if (jobs.Count > 0) await ReleaseAsync([.. jobs.Select(job => new Release(job.Lease!.Token!))], patience.Token).ConfigureAwait(false);
            return null;
        }
        catch (RaftQueueException exception)
        {
            return exception;
        }
        catch (OperationCanceledException exception)
        {
            const string text = "No server said in time whether the last lease request was granted jobs; such jobs are free when their leases end.";
            return new RaftQueueException("outcome_unknown", text, exception) { IsOutcomeUnknown = true };
        }
    }

    private async Task<string?> OperateAsync(string queue, string verb, CancellationToken cancel) =>
        (await FindAsync(QueueRequest(queue, verb), "queue_not_found", ClientJson.Default.OperationReply, cancel).ConfigureAwait(false))?.Operation;

    private static ApiRequest QueueRequest(string queue, string verb) =>
        new(HttpMethod.Post, $"{QueuePath(queue)}/{verb}") { IdempotencyKey = NewKey() };

    private static string QueuePath(string queue) => "v1/queues/" + Uri.EscapeDataString(queue);

    private static string JobPath(string id) => "v1/jobs/" + Uri.EscapeDataString(id);

    private static string NewKey() => Guid.NewGuid().ToString("N");

    private static ApiRequest Post<T>(string path, T body, JsonTypeInfo<T> type, string? key) =>
        new(HttpMethod.Post, path) { Body = JsonSerializer.SerializeToUtf8Bytes(body, type), IdempotencyKey = key };

    private async Task<T?> FindAsync<T>(ApiRequest request, string notFound, JsonTypeInfo<T> type, CancellationToken cancel)
        where T : class
    {
        try
        {
            return await _api.SendAsync(request, type, cancel).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            return null;
        }
    }

    /// <summary>False when there is nothing to delete.</summary>
    private async Task<bool> DeleteAsync(string path, string notFound, CancellationToken cancel)
    {
        try
        {
            await _api.SendAsync(new ApiRequest(HttpMethod.Delete, path), cancel).ConfigureAwait(false);
            return true;
        }
        catch (RaftQueueException exception) when (exception.Code == notFound)
        {
            return exception.IsOutcomeUnknown; // an earlier try deleted it, and its answer was lost
        }
    }
}
