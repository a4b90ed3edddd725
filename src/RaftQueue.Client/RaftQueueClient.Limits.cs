using System.Text.Json;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Creates or replaces a named limit, which applies to all jobs that list it in <see cref="JobSettings.Limits"/>.
    /// </summary>
    /// <param name="name">
    /// The name, such as <c>stripe</c>. A pattern such as <c>customer:*</c> creates a separate limit for each name with that
    /// prefix.
    /// </param>
    /// <param name="concurrency">
    /// The maximum number of jobs that are leased concurrently, 0 to lease none, or null for no limit.
    /// </param>
    /// <param name="rate">The maximum rate at which jobs are leased, or null for no limit.</param>
    /// <param name="scope">Whether the limit applies per shard or across the cluster. Only relevant with several shards.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    /// <exception cref="RaftQueueException">
    /// Neither a concurrency nor a rate was given, or the name is invalid (<c>invalid_request</c>).
    /// </exception>
    public Task<LimitInfo> PutLimitAsync(
        string name,
        long? concurrency = null,
        QueueRate? rate = null,
        LimitScope scope = LimitScope.Cluster,
        CancellationToken cancellationToken = default
    )
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(
            new LimitRequest(concurrency, rate, scope),
            ClientJson.Default.LimitRequest
        );
        return _api.SendAsync(
            new ApiRequest(HttpMethod.Put, LimitPath(name)) { Body = new(body) },
            ClientJson.Default.LimitInfo,
            cancellationToken
        );
    }

    /// <summary>Returns all named limits, ordered by name.</summary>
    public async Task<IReadOnlyList<LimitInfo>> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        await PagesAsync("v1/limits?limit=1000", cancellationToken)
            .SelectMany(page => page.Limits!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a named limit and its number of running jobs, or null if no limit has exactly this name.</summary>
    public Task<LimitInfo?> GetLimitAsync(string name, CancellationToken cancellationToken = default) =>
        FindAsync(new ApiRequest(HttpMethod.Get, LimitPath(name)), "not_found", ClientJson.Default.LimitInfo, cancellationToken);

    /// <summary>
    /// Deletes a named limit, so that it no longer restricts any jobs. Returns false if the limit does not exist.
    /// </summary>
    public Task<bool> DeleteLimitAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync(LimitPath(name), "not_found", cancellationToken);

    private static string LimitPath(string name) => "v1/limits/" + Uri.EscapeDataString(name);
}
