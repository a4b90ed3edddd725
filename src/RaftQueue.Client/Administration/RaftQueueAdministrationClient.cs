using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client.Administration;

/// <summary>
/// Manages queues, schedules, limits, quotas, tokens and the cluster, and searches, watches and changes jobs in bulk. Inject it,
/// use <see cref="RaftQueueClient.Administration"/>, or create one instance and reuse it. The client is thread-safe.
/// </summary>
/// <remarks>
/// Every request throws a <see cref="RaftQueueException"/> if the token lacks a permission (<c>forbidden</c>), or if no server
/// responds within <see cref="RaftQueueClientOptions.MaxRetryDuration"/>. A request may still take effect after it is cancelled.
/// </remarks>
public partial class RaftQueueAdministrationClient : IDisposable
{
    // Matches the server's own timeout for a checkpoint request.
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The job fields that are requested when jobs are listed without their content.</summary>
    private const string SummaryFields =
        "queue,type,state,reason,priority,attempt,maxAttempts,failures,runs,version,createdAt,runAt,startedAt,finishedAt,"
        + "schedule,scheduledFor,origin,movedTo,group,limits,limit,uniqueKey,tags,progress,error,cancelRequested,lease,"
        + "predecessor,holdsGroup,unreadMessages";

    private readonly ApiClient _api;
    private readonly bool _ownsConnections;

    /// <summary>Creates a client with its own connections.</summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public RaftQueueAdministrationClient(RaftQueueClientOptions options)
        : this(new ApiClient(ClientOptionsRules.Snapshot(options))) => _ownsConnections = true;

    /// <summary>Creates a client without connections, for a mock that overrides every method that it needs.</summary>
    protected RaftQueueAdministrationClient() => _api = null!;

    internal RaftQueueAdministrationClient(ApiClient api) => _api = api;

    /// <summary>Returns all queues, ordered by name.</summary>
    public virtual async Task<IReadOnlyList<QueueInfo>> GetQueuesAsync(CancellationToken cancellationToken = default) =>
        await _api.PagesAsync("v1/queues?limit=1000", cancellationToken)
            .SelectMany(page => page.Queues!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a queue, or null if it does not exist.</summary>
    public virtual Task<QueueInfo?> GetQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, QueuePath(queue)),
            "queue_not_found",
            ClientJson.Default.QueueInfo,
            cancellationToken
        );

    /// <summary>
    /// Updates the settings of a queue, creating the queue if necessary. Settings that are null keep their current values.
    /// </summary>
    /// <exception cref="RaftQueueException">The name or a setting is invalid (<c>invalid_request</c>).</exception>
    public virtual Task<QueueInfo> ChangeQueueAsync(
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
    /// <exception cref="RaftQueueException">The name or a setting is invalid (<c>invalid_request</c>).</exception>
    public virtual Task<QueueInfo> PutQueueAsync(
        string queue,
        QueueSettings settings,
        CancellationToken cancellationToken = default
    ) =>
        SetQueueAsync(
            HttpMethod.Put,
            queue,
            JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Relaxed.QueueSettings),
            cancellationToken
        );

    /// <summary>
    /// Pauses a queue, so that none of its jobs are leased until <see cref="ResumeQueueAsync"/> is called. Other operations are
    /// unaffected. Creates the queue if it does not exist.
    /// </summary>
    public virtual Task<QueueInfo> PauseQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.SendAsync(QueueRequest(queue, "pause"), ClientJson.Default.QueueInfo, cancellationToken);

    /// <summary>
    /// Resumes a queue that was paused with <see cref="PauseQueueAsync"/>. Returns null if the queue does not exist.
    /// </summary>
    public virtual Task<QueueInfo?> ResumeQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.FindAsync(QueueRequest(queue, "resume"), "queue_not_found", ClientJson.Default.QueueInfo, cancellationToken);

    /// <summary>
    /// Deletes all jobs in a queue that are not leased. Returns an operation id for <see cref="GetOperationAsync"/>, or null if
    /// the queue does not exist.
    /// </summary>
    public virtual Task<string?> PurgeQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        StartOperationAsync(queue, "purge", cancellationToken);

    /// <summary>
    /// Redrives a queue: makes its dead jobs ready again and resets their attempt counts. Returns an id for tracking the progress
    /// with <see cref="GetOperationAsync"/>, or null if the queue does not exist.
    /// </summary>
    public virtual Task<string?> RedriveQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        StartOperationAsync(queue, "redrive", cancellationToken);

    /// <summary>Deletes a queue with its settings and finished jobs. Returns false if the queue does not exist.</summary>
    /// <exception cref="RaftQueueException">The queue has unfinished jobs (<c>wrong_state</c>).</exception>
    public virtual Task<bool> DeleteQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(QueuePath(queue) + "?force=false", "queue_not_found", cancellationToken);

    /// <summary>Deletes a queue with all of its jobs, even unfinished ones. Returns false if it does not exist.</summary>
    public virtual Task<bool> ForceDeleteQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(QueuePath(queue) + "?force=true", "queue_not_found", cancellationToken);

    /// <summary>
    /// Lists the jobs that match a filter, oldest first. An empty filter matches all jobs. A job that matches for the entire
    /// enumeration is returned exactly once.
    /// </summary>
    public virtual IAsyncEnumerable<JobInfo> ListJobsAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        ListJobsAsync(filter, options: null, cancellationToken);

    /// <summary>Lists the jobs that match a filter, optionally newest first or without their content.</summary>
    [OverloadResolutionPriority(1)]
    public virtual IAsyncEnumerable<JobInfo> ListJobsAsync(
        JobFilter filter,
        ListJobsOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new();
        string fields = options.IncludeContent ? "" : "&fields=" + SummaryFields;
        string path = $"v1/jobs?limit=1000{options.OrderQuery()}{fields}{filter.ToQuery()}";
        return _api.PagesAsync(path, cancellationToken).SelectMany(page => page.Jobs!);
    }

    /// <summary>Counts the jobs that match a filter. An empty filter matches all jobs.</summary>
    public virtual Task<JobCount> CountJobsAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        JobCounting.RunAsync(_api, filter, action: null, progress: null, cancellationToken);

    /// <summary>Counts the jobs that a bulk change with this filter and action would select.</summary>
    /// <exception cref="RaftQueueException">The filter does not fit the action (<c>invalid_request</c>).</exception>
    public virtual Task<JobCount> CountJobsAsync(
        JobFilter filter,
        BulkAction action,
        CancellationToken cancellationToken = default
    ) => JobCounting.RunAsync(_api, filter, action, progress: null, cancellationToken);

    /// <summary>
    /// Cancels, retries or deletes all jobs that match a filter. Returns an operation id for <see cref="GetOperationAsync"/>.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The filter is empty, or can match no job that the action applies to (<c>invalid_request</c>).
    /// </exception>
    public virtual Task<string> ChangeJobsAsync(
        JobFilter filter,
        BulkAction action,
        CancellationToken cancellationToken = default
    ) => ChangeJobsAsync(filter, action, options: null, cancellationToken);

    /// <summary>
    /// Cancels, retries, deletes or moves all jobs that match a filter. Returns an operation id for
    /// <see cref="GetOperationAsync"/>.
    /// </summary>
    /// <exception cref="RaftQueueException">The filter or the options do not fit the action (<c>invalid_request</c>).</exception>
    [OverloadResolutionPriority(1)]
    public virtual async Task<string> ChangeJobsAsync(
        JobFilter filter,
        BulkAction action,
        ChangeJobsOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        ApiRequest request = Post(
            "v1/jobs/bulk",
            new BulkRequest(filter, action, options?.All ?? false, options?.Destination, options?.CountedAt),
            ClientJson.Relaxed.BulkRequest,
            NewKey()
        );
        return (
            await _api.SendAsync(request, ClientJson.Default.OperationReply, cancellationToken).ConfigureAwait(false)
        ).Operation;
    }

    /// <summary>Returns the progress of a purge, redrive or bulk operation, or null if the operation does not exist.</summary>
    public virtual Task<OperationInfo?> GetOperationAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, "v1/operations/" + Uri.EscapeDataString(id)),
            "operation_not_found",
            ClientJson.Default.OperationInfo,
            cancellationToken
        );

    /// <summary>
    /// Cancels a job immediately, even if it is running, and returns it, or returns null if it does not exist. The job's permits,
    /// group and unique key are freed, although its handler continues until the worker notices that the lease has ended.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job has already succeeded, or is dead and does not hold its group (<c>wrong_state</c>).
    /// </exception>
    public virtual Task<JobInfo?> ForceCancelJobAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Delete, $"{JobPath(id)}?force=true"),
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );

    /// <summary>
    /// Returns the jobs that are connected to a job through follow-ups and dependencies, or null if the job does not exist. The
    /// flow ends at jobs that the token may not read. A removed job still connects its follow-ups and dependents.
    /// </summary>
    public virtual Task<Flow?> GetFlowAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, JobPath(id) + "/flow"),
            "job_not_found",
            ClientJson.Default.Flow,
            cancellationToken
        );

    /// <summary>Returns a job's log, or null if the job does not exist. The token must be allowed to read the payload.</summary>
    public virtual Task<JobLog?> GetJobLogsAsync(string id, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, JobPath(id) + "/logs"),
            "job_not_found",
            ClientJson.Default.JobLog,
            cancellationToken
        );

    /// <summary>
    /// Streams the state changes of jobs from now until the call is cancelled. If a server becomes unavailable, the stream
    /// resumes on the next server after the last event received.
    /// </summary>
    public virtual IAsyncEnumerable<JobEvent> WatchJobsAsync(CancellationToken cancellationToken = default) =>
        WatchJobsAsync(options: null, cancellationToken);

    /// <summary>Streams the state changes of one queue's jobs, or resumes an earlier stream.</summary>
    [OverloadResolutionPriority(1)]
    public virtual IAsyncEnumerable<JobEvent> WatchJobsAsync(
        WatchJobsOptions? options,
        CancellationToken cancellationToken = default
    ) => new EventStream(_api).WatchAsync(options?.Queue, options?.After, cancellationToken);

    /// <summary>
    /// Creates or replaces a named limit, which applies to all jobs that list it in <see cref="JobSettings.Limits"/>.
    /// </summary>
    /// <param name="name">
    /// The name, such as <c>stripe</c>. A pattern such as <c>customer:*</c> creates a separate limit for each name with that
    /// prefix.
    /// </param>
    /// <exception cref="RaftQueueException">
    /// Neither a concurrency nor a rate was given, or the name is invalid (<c>invalid_request</c>).
    /// </exception>
    public virtual Task<LimitInfo> PutLimitAsync(
        string name,
        LimitSettings settings,
        CancellationToken cancellationToken = default
    )
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Default.LimitSettings);
        return _api.SendAsync(
            new ApiRequest(HttpMethod.Put, LimitPath(name)) { Body = new(body) },
            ClientJson.Default.LimitInfo,
            cancellationToken
        );
    }

    /// <summary>Returns all named limits, ordered by name.</summary>
    public virtual async Task<IReadOnlyList<LimitInfo>> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        await _api.PagesAsync("v1/limits?limit=1000", cancellationToken)
            .SelectMany(page => page.Limits!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a named limit and its number of running jobs, or null if no limit has exactly this name.</summary>
    public virtual Task<LimitInfo?> GetLimitAsync(string name, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, LimitPath(name)),
            "not_found",
            ClientJson.Default.LimitInfo,
            cancellationToken
        );

    /// <summary>
    /// Deletes a named limit, so that it no longer restricts any jobs. Returns false if the limit does not exist.
    /// </summary>
    public virtual Task<bool> DeleteLimitAsync(string name, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(LimitPath(name), "not_found", cancellationToken);

    /// <summary>
    /// Creates or replaces a quota. New work beyond it is rejected with <c>quota_exceeded</c>. Requires the <c>admin</c> role.
    /// </summary>
    /// <param name="pattern">A queue name, or a prefix followed by <c>*</c>, such as <c>billing-*</c>.</param>
    /// <exception cref="RaftQueueException">
    /// Neither maximum was given, or the pattern is invalid (<c>invalid_request</c>).
    /// </exception>
    public virtual Task<QuotaInfo> PutQuotaAsync(
        string pattern,
        QuotaSettings settings,
        CancellationToken cancellationToken = default
    )
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Default.QuotaSettings);
        return _api.SendAsync(
            new ApiRequest(HttpMethod.Put, QuotaPath(pattern)) { Body = new(body) },
            ClientJson.Default.QuotaInfo,
            cancellationToken
        );
    }

    /// <summary>Returns the quotas that overlap the token's queues, with their usage.</summary>
    public virtual async Task<IReadOnlyList<QuotaInfo>> GetQuotasAsync(CancellationToken cancellationToken = default) =>
        await _api.PagesAsync("v1/quotas?limit=1000", cancellationToken)
            .SelectMany(page => page.Quotas!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a quota and its usage, or null if no quota has exactly this pattern.</summary>
    public virtual Task<QuotaInfo?> GetQuotaAsync(string pattern, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, QuotaPath(pattern)),
            "not_found",
            ClientJson.Default.QuotaInfo,
            cancellationToken
        );

    /// <summary>Deletes a quota. Returns false if it does not exist. Requires the <c>admin</c> role.</summary>
    public virtual Task<bool> DeleteQuotaAsync(string pattern, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(QuotaPath(pattern), "not_found", cancellationToken);

    /// <summary>
    /// Creates a token and returns its secret. If the name exists, the token gets a second secret with the given permissions,
    /// and its first secret stays valid until it is revoked.
    /// </summary>
    /// <remarks>
    /// The request is not retried after an unknown outcome, because that could create another secret. In that case, check with
    /// <see cref="GetTokensAsync"/> whether a secret was created, and revoke it before you try again.
    /// </remarks>
    /// <exception cref="RaftQueueException">
    /// The token already has two secrets or the nodes have no <c>AdminToken</c> (<c>wrong_state</c>).
    /// </exception>
    public virtual Task<CreatedToken> CreateTokenAsync(NewToken token, CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            Post("v1/tokens", token, ClientJson.Relaxed.NewToken, key: null) with
            {
                IsRepeatable = false,
            },
            ClientJson.Default.CreatedToken,
            cancellationToken
        );

    /// <summary>Returns all tokens, ordered by name, without their secrets.</summary>
    public virtual async Task<IReadOnlyList<TokenInfo>> GetTokensAsync(CancellationToken cancellationToken = default) =>
        await _api.PagesAsync("v1/tokens?limit=1000", cancellationToken)
            .SelectMany(page => page.Tokens!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>
    /// Revokes all secrets of a token. When the call completes, every node rejects them. Returns false if the token does not
    /// exist.
    /// </summary>
    public virtual Task<bool> DeleteTokenAsync(string name, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(TokenPath(name), "not_found", cancellationToken);

    /// <summary>
    /// Revokes the older of a token's two secrets, which completes a rotation. Returns false if the token does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">The token has only one secret (<c>wrong_state</c>).</exception>
    public virtual Task<bool> DeleteOlderSecretAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteSecretAsync(TokenPath(name) + "?older=true", cancellationToken);

    /// <summary>
    /// Revokes the newer of a token's two secrets, which aborts a rotation. Returns false if the token does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">The token has only one secret (<c>wrong_state</c>).</exception>
    public virtual Task<bool> DeleteNewerSecretAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteSecretAsync(TokenPath(name) + "?newer=true", cancellationToken);

    /// <summary>Lists the audit log, newest entry first. The cluster keeps the last 10,000 entries.</summary>
    public virtual IAsyncEnumerable<AuditEntry> ListAuditEntriesAsync(CancellationToken cancellationToken = default) =>
        _api.PagesAsync("v1/audit?limit=1000", cancellationToken).SelectMany(page => page.Entries!);

    /// <summary>Returns the cluster status as seen by the node that responds.</summary>
    public virtual Task<ClusterInfo> GetClusterAsync(CancellationToken cancellationToken = default) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "v1/cluster"), ClientJson.Default.ClusterInfo, cancellationToken);

    /// <summary>Transfers all shards to the node with this id, and completes when that node is the leader.</summary>
    /// <exception cref="RaftQueueException">
    /// The node cannot become the leader now (<c>wrong_state</c>) or does not exist (<c>invalid_request</c>).
    /// </exception>
    public virtual Task TransferLeadershipAsync(int node, CancellationToken cancellationToken = default) =>
        TransferAsync(node, shard: null, cancellationToken);

    /// <summary>Transfers one shard to the node with this id, and completes when that node is its leader.</summary>
    /// <inheritdoc cref="TransferLeadershipAsync(int, CancellationToken)" path="/exception"/>
    public virtual Task TransferLeadershipAsync(int node, int shard, CancellationToken cancellationToken = default) =>
        TransferAsync(node, shard, cancellationToken);

    /// <summary>
    /// Adds a node to the cluster. The node joins as a learner and is promoted to a voter once it has caught up (see
    /// <see cref="ClusterMember.Role"/>). Start the node with the <c>Join</c> setting, either before or after this call.
    /// </summary>
    /// <param name="node">The id of the new node, which must be unique in the cluster.</param>
    /// <param name="peer">The address that other nodes connect to, as <c>host:port</c>.</param>
    /// <param name="http">The address that clients connect to.</param>
    public virtual Task AddMemberAsync(int node, string peer, Uri http, CancellationToken cancellationToken = default)
    {
        var member = new MemberRequest(node, peer, http.ToString().TrimEnd('/'));
        return _api.SendAsync(Post("v1/cluster/members", member, ClientJson.Default.MemberRequest, key: null), cancellationToken);
    }

    /// <summary>
    /// Removes a node from the cluster, which causes its process to exit. Returns false if the node does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">Removing the node would leave no reachable majority (<c>wrong_state</c>).</exception>
    public virtual Task<bool> RemoveMemberAsync(int node, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(
            string.Create(CultureInfo.InvariantCulture, $"v1/cluster/members/{node}"),
            "not_found",
            cancellationToken
        );

    /// <summary>
    /// Raises the cluster version to the newest that the members support, and returns it. Call this after every node has been
    /// updated. It cannot be undone: the previous release can no longer read the data.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// A member is unreachable or runs the previous release (<c>wrong_state</c>).
    /// </exception>
    public virtual async Task<int> UpgradeClusterAsync(CancellationToken cancellationToken = default)
    {
        var request = new ApiRequest(HttpMethod.Post, "v1/cluster/upgrade");
        UpgradeReply reply = await _api.SendAsync(request, ClientJson.Default.UpgradeReply, cancellationToken)
            .ConfigureAwait(false);
        return reply.ClusterVersion;
    }

    /// <summary>
    /// Makes every reachable node write a checkpoint. This speeds up the next start, because less of the log must be replayed.
    /// </summary>
    public virtual Task CheckpointClusterAsync(CancellationToken cancellationToken = default) =>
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
    /// <exception cref="IOException">The backup was interrupted, and cannot restart because the stream cannot seek.</exception>
    public virtual Task BackupClusterAsync(Stream destination, CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            new ApiRequest(HttpMethod.Get, "v1/cluster/backup") { Destination = destination, ProcessingTime = CheckpointTimeout },
            cancellationToken
        );

    /// <summary>Closes the connections, unless they belong to a <see cref="RaftQueueClient"/>.</summary>
    public void Dispose()
    {
        if (_ownsConnections)
            _api.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Applies a JSON merge patch (RFC 7396), in which <c>null</c> resets a setting to its default.</summary>
    internal Task<QueueInfo> PatchQueueAsync(string queue, JsonText settings) =>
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

    private async Task<string?> StartOperationAsync(string queue, string verb, CancellationToken cancellationToken) =>
        (
            await _api.FindAsync(
                    QueueRequest(queue, verb),
                    "queue_not_found",
                    ClientJson.Default.OperationReply,
                    cancellationToken
                )
                .ConfigureAwait(false)
        )?.Operation;

    private async Task<bool> DeleteSecretAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return await _api.DeleteAsync(path, "not_found", cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception is { Code: "wrong_state", IsOutcomeUnknown: true })
        {
            // Only one secret is left, so assume that the earlier attempt with the unknown outcome revoked the other.
            return true;
        }
    }

    private Task TransferAsync(int node, int? shard, CancellationToken cancellationToken) =>
        _api.SendAsync(
            Post("v1/cluster/leader", new LeaderRequest(node, shard), ClientJson.Default.LeaderRequest, key: null),
            cancellationToken
        );

    private static ApiRequest QueueRequest(string queue, string verb) =>
        new(HttpMethod.Post, $"{QueuePath(queue)}/{verb}") { IdempotencyKey = NewKey() };
}
