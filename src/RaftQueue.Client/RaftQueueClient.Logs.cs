namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>Returns a job's log, or null if the job does not exist. The token must be allowed to read the payload.</summary>
    public Task<JobLog?> GetJobLogsAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, JobPath(id) + "/logs"),
            "job_not_found",
            ClientJson.Default.JobLog,
            cancellationToken
        );

    private static int Length(IReadOnlyList<NewLogLine>? logs) => logs?.Sum(static line => 80 + line.Message.Length) ?? 0;
}
