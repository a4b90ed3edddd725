using System.Text;
using System.Text.Json;
using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client.Leases;

/// <summary>
/// Leases jobs and reports their outcomes, for applications that cannot use a handler or a <see cref="Worker"/>. The caller must
/// extend each lease before it expires. Use <see cref="RaftQueueClient.Leases"/>, or create one instance and reuse it. The client
/// is thread-safe.
/// </summary>
/// <remarks>
/// A request that is rejected, or that no server responds to, throws a <see cref="RaftQueueException"/>. A lost lease does not
/// throw, so check <see cref="LeaseResult.Status"/>.
/// </remarks>
public sealed class RaftQueueLeaseClient : IDisposable
{
    /// <summary>How long a cancelled lease request may spend releasing the jobs that it was granted.</summary>
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(2);

    private readonly ApiClient _api;
    private readonly bool _ownsConnections;
    private readonly LeaseVerb<Ack> _ack;
    private readonly LeaseVerb<Nack> _nack;
    private readonly LeaseVerb<Extend> _extend;
    private readonly LeaseVerb<Release> _release;
    private readonly LeaseVerb<Reschedule> _reschedule;

    // State writes can be large and slow, so plain extensions must not share their requests.
    private readonly LeaseVerb<Extend> _writeState;

    // An older cluster rejects the whole request for such an ack, so plain acks must not share it.
    private readonly LeaseVerb<Ack> _ackUnlessCancelled;
    private volatile bool _leasesFromSeveralShards;

    /// <summary>Creates a client with its own connections.</summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public RaftQueueLeaseClient(RaftQueueClientOptions options)
        : this(new ApiClient(ClientOptionsRules.Snapshot(options)), options with { }) => _ownsConnections = true;

    internal RaftQueueLeaseClient(ApiClient api, RaftQueueClientOptions options)
    {
        _api = api;
        _ack = new(
            _api,
            options,
            "ack",
            acks => new LeaseItems { Acks = acks },
            ack => CountBytes(ack.Result) + Length(ack.Then) + Length(ack.Logs)
        );
        _ackUnlessCancelled = _ack.WithOwnBatches();
        YieldingAcks = new(this);
        _nack = new(
            _api,
            options,
            "nack",
            nacks => new LeaseItems { Nacks = nacks },
            nack =>
                (nack.Error?.Length ?? 0)
                + CountBytes(nack.ResumeState ?? nack.ResumePatch)
                + Length(nack.Then)
                + Length(nack.Logs)
        );
        _extend = new(
            _api,
            options,
            "extend",
            extends => new LeaseItems { Extends = extends },
            extend =>
                (extend.Progress?.Text.Length ?? 0) + CountBytes(extend.ResumeState ?? extend.ResumePatch) + Length(extend.Logs)
        );
        _writeState = _extend.WithOwnBatches();
        _release = new(
            _api,
            options,
            "release",
            releases => new LeaseItems { Releases = releases },
            release =>
                (release.Reason?.Length ?? 0) + CountBytes(release.ResumeState ?? release.ResumePatch) + Length(release.Then)
        );
        _reschedule = new(
            _api,
            options,
            "reschedule",
            again => new LeaseItems { Reschedules = again },
            again => CountBytes(again.Payload) + Length(again.Then) + Length(again.Logs)
        );
    }

    internal LeaseVerb<Extend> Extensions => _extend;

    internal YieldingAcks YieldingAcks { get; }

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
    /// Marks a job as succeeded. Concurrent calls are batched into shared requests, as are calls to the other lease operations.
    /// </summary>
    public Task<LeaseResult> AckAsync(string token, CancellationToken cancellationToken = default) =>
        AckAsync(new Ack(token), cancellationToken);

    /// <summary>Marks a job as succeeded and enqueues its follow-up jobs.</summary>
    public Task<LeaseResult> AckAsync(Ack ack, CancellationToken cancellationToken = default) =>
        (ack.UnlessCancelled is null ? _ack : _ackUnlessCancelled).SendAsync(ack, cancellationToken);

    /// <summary>
    /// Marks jobs as succeeded. Acks that were not applied, or whose outcome is unknown, are retried for up to the client's
    /// <c>MaxWorkerRetryDuration</c> setting.
    /// </summary>
    public Task<IReadOnlyList<LeaseResult>> AckAsync(IReadOnlyList<Ack> acks, CancellationToken cancellationToken = default) =>
        _ack.SendAsync(acks, cancellationToken);

    /// <summary>Marks the current attempt of a job as failed.</summary>
    public Task<LeaseResult> NackAsync(Nack nack, CancellationToken cancellationToken = default) =>
        _nack.SendAsync(nack, cancellationToken);

    /// <summary>Marks the current attempts of several jobs as failed.</summary>
    public Task<IReadOnlyList<LeaseResult>> NackAsync(IReadOnlyList<Nack> nacks, CancellationToken cancellationToken = default) =>
        _nack.SendAsync(nacks, cancellationToken);

    /// <summary>Extends a lease.</summary>
    public Task<LeaseResult> ExtendAsync(Extend extend, CancellationToken cancellationToken = default) =>
        ((extend.ResumeState ?? extend.ResumePatch) is null ? _extend : _writeState).SendAsync(extend, cancellationToken);

    /// <summary>Extends several leases.</summary>
    public Task<IReadOnlyList<LeaseResult>> ExtendAsync(
        IReadOnlyList<Extend> extends,
        CancellationToken cancellationToken = default
    ) => _extend.SendAsync(extends, cancellationToken);

    /// <summary>Releases a job back to its queue without counting the attempt.</summary>
    public Task<LeaseResult> ReleaseAsync(Release release, CancellationToken cancellationToken = default) =>
        _release.SendAsync(release, cancellationToken);

    /// <summary>Releases several jobs back to their queues without counting the attempts.</summary>
    public Task<IReadOnlyList<LeaseResult>> ReleaseAsync(
        IReadOnlyList<Release> releases,
        CancellationToken cancellationToken = default
    ) => _release.SendAsync(releases, cancellationToken);

    /// <summary>Marks a run as succeeded and schedules the same job to run again.</summary>
    public Task<LeaseResult> RescheduleAsync(Reschedule reschedule, CancellationToken cancellationToken = default) =>
        _reschedule.SendAsync(reschedule, cancellationToken);

    /// <summary>Marks several runs as succeeded and schedules the same jobs to run again.</summary>
    public Task<IReadOnlyList<LeaseResult>> RescheduleAsync(
        IReadOnlyList<Reschedule> reschedules,
        CancellationToken cancellationToken = default
    ) => _reschedule.SendAsync(reschedules, cancellationToken);

    /// <summary>Closes the connections, unless they belong to a <see cref="RaftQueueClient"/>.</summary>
    public void Dispose()
    {
        if (_ownsConnections)
            _api.Dispose();
    }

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

    /// <summary>Returns how many of the first outcomes fit into one lease request, which is at least one.</summary>
    internal int CountThatFit(IEnumerable<object> outcomes) => _ack.CountThatFit(outcomes.Select(SizeOf));

    /// <summary>Sends acks, nacks or reschedules, all of one kind, in one request that is never split.</summary>
    internal Task<IReadOnlyList<LeaseResult>> SendTogetherAsync(object[] outcomes, CancellationToken cancellationToken) =>
        outcomes[0] switch
        {
            Ack => _ack.SendAsync([.. outcomes.Cast<Ack>()], canBeSplit: true, cancellationToken),
            Nack => _nack.SendAsync([.. outcomes.Cast<Nack>()], canBeSplit: true, cancellationToken),
            _ => _reschedule.SendAsync([.. outcomes.Cast<Reschedule>()], canBeSplit: true, cancellationToken),
        };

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

    private int SizeOf(object outcome) =>
        outcome switch
        {
            Ack ack => _ack.SizeOf(ack),
            Nack nack => _nack.SizeOf(nack),
            _ => _reschedule.SizeOf((Reschedule)outcome),
        };

    private static int CountBytes(JsonText? value) => Encoding.UTF8.GetByteCount(value?.Text ?? "");

    private static int Length(IReadOnlyList<NewLogLine>? logs) => logs?.Sum(static line => 80 + line.Message.Length) ?? 0;

    private static int Length(IReadOnlyList<NewJob>? jobs) => jobs?.Sum(RaftQueueClient.Length) ?? 0;
}
