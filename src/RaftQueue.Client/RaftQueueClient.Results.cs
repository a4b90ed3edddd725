using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>The longest wait of one request, which is below the idle timeouts of common proxies.</summary>
    private static readonly TimeSpan MaxPollTime = TimeSpan.FromSeconds(20);

    /// <inheritdoc/>
    public Task<JobInfo?> GetJobAsync(string id, CancellationToken cancellationToken = default) =>
        PollAsync(id, TimeSpan.Zero, cancellationToken);

    /// <inheritdoc/>
    public async Task<JobInfo?> WaitForJobAsync(string id, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        TimeSpan limit = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout;
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.Zero, nameof(timeout));
        long start = Stopwatch.GetTimestamp();
        TimeSpan remaining = limit;
        while (true)
        {
            TimeSpan wait = remaining < MaxPollTime ? remaining : MaxPollTime;
            JobInfo? job = await PollAsync(id, wait, cancellationToken).ConfigureAwait(false);
            remaining = limit - Stopwatch.GetElapsedTime(start);
            if (job is null || job.IsFinished || remaining <= TimeSpan.Zero)
                return job;
        }
    }

    /// <inheritdoc/>
    public Task<TResult> WaitForResultAsync<TResult>(string id, CancellationToken cancellationToken = default) =>
        WaitForResultAsync<TResult>(id, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <inheritdoc/>
    public async Task<TResult> WaitForResultAsync<TResult>(
        string id,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        // Missing metadata is reported before the wait. JsonText needs none from the application.
        JsonTypeInfo? type = typeof(TResult) == typeof(JsonText) ? null : GetPayloadInfo(typeof(TResult));
        JsonText result = await WaitForJobAsync(id, timeout, cancellationToken).ConfigureAwait(false) switch
        {
            null => throw new RaftQueueException("job_not_found", $"Job {id} does not exist, or is no longer retained.")
            {
                Status = 404,
            },
            { IsFinished: false } => throw new TimeoutException($"Job {id} did not finish within {timeout}."),
            { State: not JobState.Succeeded } job => throw new JobFailedException(job),
            { PayloadHidden: true } => throw new RaftQueueException(
                "forbidden",
                $"Job {id} succeeded, but the token may not read results."
            ),
            var job => job.Result ?? default,
        };
        return (TResult)(type is null ? result : result.ToObject(type))!;
    }

    private Task<JobInfo?> PollAsync(string id, TimeSpan wait, CancellationToken cancellationToken)
    {
        string query = wait > TimeSpan.Zero ? $"?waitMs={MillisecondsConverter.ToMilliseconds(wait)}" : "";
        var request = new ApiRequest(HttpMethod.Get, ApiRequest.JobPath(id) + query) { Wait = wait };
        return _api.FindAsync(request, "job_not_found", ClientJson.Default.JobInfo, cancellationToken);
    }
}
