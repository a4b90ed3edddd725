using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>One of the calls that end or extend leases, each with a list of items and a result for each.</summary>
/// <param name="api">Sends it.</param>
/// <param name="options">How long to repeat what the server could not decide.</param>
/// <param name="name">The last part of the address.</param>
/// <param name="body">Has the items in their place.</param>
/// <param name="length">How many characters of an item's own text travel.</param>
internal sealed class LeaseVerb<TItem>(
    ApiClient api, RaftQueueClientOptions options, string name, Func<IEnumerable<TItem>, LeaseItems> body, Func<TItem, int> length)
{
    private const int MostItems = 1000;
    private const int MostBytes = 4 << 20;

    /// <summary>Two first callers may make one each, which does no harm.</summary>
    private Gatherer<TItem, LeaseResult> Gatherer =>
        field ??= new(
            MostItems, MostBytes, options.MaxBatchWait, item => 100 + length(item),
            (items, _) => SendAsync(items, CancellationToken.None));

    /// <summary>Sends an item, together with those of other callers.</summary>
    public Task<LeaseResult> SendAsync(TItem item, CancellationToken cancel) => Gatherer.SendAsync(item, cancel);

    /// <summary>
    /// Sends items and repeats those that the server answers with <c>not_applied</c> or <c>unknown</c>: each verb is idempotent until the job
    /// is leased again.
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
            if (answers.Count != open.Count) throw new RaftQueueException("bad_reply", $"{open.Count} results were due, {answers.Count} came.") { IsOutcomeUnknown = true };
            for (int i = 0; i < open.Count; i++) results[open[i]] = answers[i];
            open.RemoveAll(i => results[i].Status is not (LeaseStatus.NotApplied or LeaseStatus.Unknown));
            if (open.Count == 0 || Environment.TickCount64 + pause.TotalMilliseconds >= deadline) break;
            await Task.Delay(pause * (0.5 + Random.Shared.NextDouble() / 2), cancel).ConfigureAwait(false);
        }

        return results;
    }
}
