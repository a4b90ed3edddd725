using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Sends one kind of lease operation, such as ack or extend, as a list of items with one result each.</summary>
/// <param name="api">The client that sends the requests.</param>
/// <param name="options">Determines how long items without a definite result are retried.</param>
/// <param name="name">The last segment of the request path.</param>
/// <param name="body">Builds the request body from the items.</param>
/// <param name="length">Returns the length of an item's variable content, in characters.</param>
internal sealed class LeaseVerb<TItem>(
    ApiClient api, RaftQueueClientOptions options, string name, Func<IEnumerable<TItem>, LeaseItems> body, Func<TItem, int> length)
{
    private const int MostItems = 1000;
    private const int MostBytes = 4 << 20;

    /// <summary>Concurrent first callers may each create a batcher, which is harmless.</summary>
    private Gatherer<TItem, LeaseResult> Gatherer =>
        field ??= new(
            MostItems, MostBytes, options.MaxBatchWait, item => 100 + length(item),
            (items, _) => SendAsync(items, CancellationToken.None));

    /// <summary>Sends an item, batched with those of concurrent callers.</summary>
    public Task<LeaseResult> SendAsync(TItem item, CancellationToken cancel) => Gatherer.SendAsync(item, cancel);

    /// <summary>
    /// Sends items and retries those whose result is <c>not_applied</c> or <c>unknown</c>. Retrying is safe because each
    /// operation is idempotent until the job is leased again.
    /// </summary>
    public async Task<IReadOnlyList<LeaseResult>> SendAsync(IReadOnlyList<TItem> items, CancellationToken cancel)
    {
        var results = new LeaseResult[items.Count];
        List<int> open = [.. Enumerable.Range(0, items.Count)];
        long deadline = Environment.TickCount64 + (long)options.WorkerRetryFor.TotalMilliseconds;
        for (TimeSpan pause = options.RetryBase; open.Count > 0; pause = pause * 2 < options.RetryMax ? pause * 2 : options.RetryMax)
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(body(open.Select(i => items[i])), ClientJson.Relaxed.LeaseItems);
            var request = new ApiRequest(HttpMethod.Post, "v1/leases/" + name) { Body = json, IsWorkers = true };
            IReadOnlyList<LeaseResult> answers = (await api.SendAsync(request, cancel).ConfigureAwait(false)).Consume(ReplyReader.Results);
            if (answers.Count != open.Count) throw new RaftQueueException("bad_reply", $"Expected {open.Count} results, but received {answers.Count}.") { IsOutcomeUnknown = true };
            for (int i = 0; i < open.Count; i++) results[open[i]] = answers[i];
            open.RemoveAll(i => results[i].Status is not (LeaseStatus.NotApplied or LeaseStatus.Unknown));
            if (open.Count == 0 || Environment.TickCount64 + pause.TotalMilliseconds >= deadline) break;
            await Task.Delay(pause * (0.5 + Random.Shared.NextDouble() / 2), cancel).ConfigureAwait(false);
        }

        return results;
    }
}
