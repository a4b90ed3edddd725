namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Returns the jobs that are connected to a job through follow-ups and dependencies, or null if the job does not exist. The
    /// flow ends at jobs that the token may not read. A removed job still connects its follow-ups and dependents.
    /// </summary>
    public Task<Flow?> GetFlowAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, JobPath(id) + "/flow"),
            "job_not_found",
            ClientJson.Default.Flow,
            cancellationToken
        );
}
