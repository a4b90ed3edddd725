using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Completes an external job (see <see cref="NewJob.External"/>), so that it succeeds and the jobs that wait for it can run.
    /// Returns the job, or null if it does not exist. Repeating the call with the same result has no further effect.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job is not external, has timed out, was cancelled, or was completed differently (<c>wrong_state</c>).
    /// </exception>
    public Task<JobInfo?> CompleteAsync(string id, JsonText? result = null, CancellationToken cancellationToken = default) =>
        SendCompletionAsync(id, new CompleteRequest(result, Error: null), cancellationToken);

    /// <summary>
    /// Completes an external job with an error, which must not be empty, so that the job is dead. Returns the job, or null if it
    /// does not exist. Repeating the call with the same error has no further effect.
    /// </summary>
    /// <inheritdoc cref="CompleteAsync" path="/exception"/>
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
