using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Adds up the pages of a count.</summary>
internal static class JobCounting
{
    /// <param name="progress">Receives the percentage that is done after each page but the last.</param>
    public static async Task<JobCount> RunAsync(
        ApiClient api,
        JobFilter filter,
        BulkAction? action,
        Action<int>? progress,
        CancellationToken cancellationToken
    )
    {
        string query =
            filter.ToQuery()
            + (action is null ? "" : $"&action={JsonNamingPolicy.SnakeCaseLower.ConvertName(action.Value.ToString())}");
        long count = 0;
        for (string cursor = ""; ; )
        {
            var request = new ApiRequest(HttpMethod.Get, $"v1/jobs/count?{(query + cursor).TrimStart('&')}");
            CountPage page = await api.SendAsync(request, ClientJson.Default.CountPage, cancellationToken).ConfigureAwait(false);
            count += page.Count;
            if (page.Next is null)
                return new JobCount { Count = count, CountedAt = page.CountedAt };
            progress?.Invoke(page.SearchedPercent ?? 0);
            cursor = "&cursor=" + Uri.EscapeDataString(page.Next);
        }
    }
}
