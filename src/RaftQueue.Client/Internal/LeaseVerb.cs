namespace RaftQueue.Client;

/// <summary>Sends one kind of lease operation, such as ack or extend, as a list of items with one result each.</summary>
/// <param name="api">The client that sends the requests.</param>
/// <param name="options">Determines how long items without a definite result are retried.</param>
/// <param name="name">The last segment of the request path.</param>
/// <param name="body">Builds the request body from the items.</param>
/// <param name="length">Estimates the size of an item's variable content, in bytes.</param>
internal sealed class LeaseVerb<TItem>(
    ApiClient api,
    RaftQueueClientOptions options,
    string name,
    Func<IEnumerable<TItem>, LeaseItems> body,
    Func<TItem, int> length
)
{
    private const int MaxItems = 1000;

    private readonly string _probe = $$"""{"{{name}}s":[{"token":"probe"}]}""";

    private int MaxBytes => options.MaxSharedBytes;

    /// <summary>
    /// Batches the items of concurrent callers. It is created lazily without a lock, because a duplicate batcher from a race is
    /// harmless.
    /// </summary>
    private RequestBatcher<TItem, LeaseResult> Batcher =>
        field ??= new(
            MaxItems,
            MaxBytes,
            options.MaxBatchWait,
            SizeOf,
            (items, _) => SendAsync(items, canBeSplit: items.Count > 1, CancellationToken.None),
            result => result.IsForbidden
        )
        {
            ShouldSplit = static exception => exception.ShouldSplitIdempotentItems,
        };

    public LeaseVerb<TItem> WithOwnBatches() => new(api, options, name, body, length);

    /// <summary>Sends an item, batched with those of concurrent callers.</summary>
    public Task<LeaseResult> SendAsync(TItem item, CancellationToken cancellationToken) =>
        Batcher.SendAsync(item, cancellationToken);

    /// <summary>
    /// Sends items and retries those whose result is <c>not_applied</c> or <c>unknown</c>. Retrying is safe because each
    /// operation is idempotent until the job is leased again. A postponed item is left to the caller, because waiting for it
    /// would delay the results of the other items.
    /// </summary>
    public Task<IReadOnlyList<LeaseResult>> SendAsync(IReadOnlyList<TItem> items, CancellationToken cancellationToken) =>
        SendAsync(items, canBeSplit: false, cancellationToken);

    /// <summary>Returns how many of the first items fit into one request, which is at least one.</summary>
    public int CountThatFit(IEnumerable<TItem> items) => CountThatFit(items.Select(SizeOf));

    public int CountThatFit(IEnumerable<int> sizes)
    {
        long bytes = 0;
        return Math.Max(1, sizes.Take(MaxItems).TakeWhile(size => (bytes += size) <= MaxBytes).Count());
    }

    /// <summary>Sends items. If <paramref name="canBeSplit"/> is true, the caller splits a request that is too large.</summary>
    public async Task<IReadOnlyList<LeaseResult>> SendAsync(
        IReadOnlyList<TItem> items,
        bool canBeSplit,
        CancellationToken cancellationToken
    )
    {
        var results = new LeaseResult[items.Count];
        List<int> pending = [.. Enumerable.Range(0, items.Count)];
        long deadline = Environment.TickCount64 + (long)options.MaxWorkerRetryDuration.TotalMilliseconds;
        for (
            TimeSpan delay = options.RetryDelay;
            pending.Count > 0;
            delay = delay * 2 < options.MaxRetryDelay ? delay * 2 : options.MaxRetryDelay
        )
        {
            LeaseItems sent = body(pending.Select(i => items[i]));
            ApiResponse response;
            try
            {
                response = await api.SendAsync(RequestOf(sent, canBeSplit), cancellationToken).ConfigureAwait(false);
            }
            catch (RaftQueueException exception)
                when (exception.IsUndeliverable && items is [var only] && PlainItems.Reduce(only) is TItem reduced)
            {
                return await SendAsync([reduced], canBeSplit, cancellationToken).ConfigureAwait(false);
            }
            catch (RaftQueueException exception)
                when (exception.Status == 413 && !canBeSplit && sent.WithoutDiagnostics() is { } plain)
            {
                // Log lines or a reason that make the request too large must not keep a job from finishing.
                response = await api.SendAsync(RequestOf(plain, canBeSplit), cancellationToken).ConfigureAwait(false);
            }

            IReadOnlyList<LeaseResult> received = response.Consume(json => ReplyReader.Results(json, sent.Tokens()));
            if (received.Count != pending.Count)
                throw new RaftQueueException("bad_reply", $"Expected {pending.Count} results, but received {received.Count}.")
                {
                    IsOutcomeUnknown = true,
                };
            for (int i = 0; i < pending.Count; i++)
                results[pending[i]] = received[i];
            pending.RemoveAll(i =>
                results[i].IsPostponed || results[i].Status is not (LeaseStatus.NotApplied or LeaseStatus.Unknown)
            );
            if (pending.Count == 0 || Environment.TickCount64 + delay.TotalMilliseconds >= deadline)
                break;
            await BlockingCalls
                .DelayAsync(delay * (0.5 + Random.Shared.NextDouble() / 2), cancellationToken)
                .ConfigureAwait(false);
        }

        return results;
    }

    public int SizeOf(TItem item) => 100 + length(item);

    private ApiRequest RequestOf(LeaseItems items, bool canBeSplit) =>
        new(HttpMethod.Post, "v1/leases/" + name)
        {
            Body = RequestBody.SerializeOrReject(items, ClientJson.Relaxed.LeaseItems),
            IsWorkerRequest = true,
            Diagnosis = new(_probe, isCostly: !canBeSplit && items.Extends?.All(extend => extend.ResumeState is null) != true),
        };
}
