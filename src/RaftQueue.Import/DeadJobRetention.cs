using RaftQueue.Client;

namespace RaftQueue.Import;

internal static class DeadJobRetention
{
    /// <summary>
    /// Returns the <c>keepDeadMs</c> of imported jobs, or null for the cluster's default, which keeps failed jobs from version 5.
    /// Earlier versions remove them after 14 days, so the jobs get Sidekiq's 180 days there.
    /// </summary>
    public static async Task<TimeSpan?> ForAsync(RaftQueueClient client)
    {
        try
        {
            int? version = (await client.Administration.GetClusterAsync().ConfigureAwait(false)).ClusterVersion;
            return version < 5 ? TimeSpan.FromDays(180) : null;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            // Such a token cannot import dead jobs.
            return null;
        }
    }
}
