using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <inheritdoc/>
    public Task<JobInfo?> CompleteAsync(string id, CancellationToken cancellationToken = default) =>
        SendCompletionAsync(id, new CompleteRequest(Result: null, Error: null), cancellationToken);

    /// <inheritdoc/>
    public Task<JobInfo?> CompleteAsync<TResult>(string id, TResult result, CancellationToken cancellationToken = default) =>
        SendCompletionAsync(id, new CompleteRequest(ToJson(result), Error: null), cancellationToken);

    /// <inheritdoc/>
    public Task<JobInfo?> CompleteWithErrorAsync(string id, string error, CancellationToken cancellationToken = default)
    {
        // A request without an error would make the job succeed.
        ArgumentNullException.ThrowIfNull(error);
        return SendCompletionAsync(id, new CompleteRequest(Result: null, error), cancellationToken);
    }

    private Task<JobInfo?> SendCompletionAsync(string id, CompleteRequest request, CancellationToken cancellationToken) =>
        _api.FindAsync(
            Post(JobPath(id) + "/complete", request, ClientJson.Relaxed.CompleteRequest, NewKey()),
            "job_not_found",
            ClientJson.Default.JobInfo,
            cancellationToken
        );
}
