using System.Text.Json;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Creates or replaces a quota. New work beyond it is rejected with <c>quota_exceeded</c>. Requires the <c>admin</c> role.
    /// </summary>
    /// <param name="pattern">A queue name, or a prefix followed by <c>*</c>, such as <c>billing-*</c>.</param>
    /// <param name="maxQueues">The maximum number of matching queues, or null for no limit.</param>
    /// <param name="maxBytes">The maximum number of bytes that the matching queues store together, or null for no limit.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    /// <exception cref="RaftQueueException">
    /// Neither maximum was given, or the pattern is invalid (<c>invalid_request</c>).
    /// </exception>
    public Task<QuotaInfo> PutQuotaAsync(
        string pattern,
        long? maxQueues = null,
        long? maxBytes = null,
        CancellationToken cancellationToken = default
    )
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new QuotaRequest(maxQueues, maxBytes), ClientJson.Default.QuotaRequest);
        return _api.SendAsync(
            new ApiRequest(HttpMethod.Put, QuotaPath(pattern)) { Body = new(body) },
            ClientJson.Default.QuotaInfo,
            cancellationToken
        );
    }

    /// <summary>Returns the quotas that overlap the token's queues, with their usage.</summary>
    public async Task<IReadOnlyList<QuotaInfo>> GetQuotasAsync(CancellationToken cancellationToken = default) =>
        await PagesAsync("v1/quotas?limit=1000", cancellationToken)
            .SelectMany(page => page.Quotas!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a quota and its usage, or null if no quota has exactly this pattern.</summary>
    public Task<QuotaInfo?> GetQuotaAsync(string pattern, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, QuotaPath(pattern)),
            "not_found",
            ClientJson.Default.QuotaInfo,
            cancellationToken
        );

    /// <summary>Deletes a quota. Returns false if it does not exist. Requires the <c>admin</c> role.</summary>
    public Task<bool> DeleteQuotaAsync(string pattern, CancellationToken cancellationToken = default) =>
        DeleteAsync(QuotaPath(pattern), "not_found", cancellationToken);

    internal static string QuotaPath(string pattern) => "v1/quotas/" + Uri.EscapeDataString(pattern);
}
