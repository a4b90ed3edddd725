using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>The longest wait of one request, which is below the idle timeouts of common proxies.</summary>
    private static readonly TimeSpan MaxPollTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan OutagePause = TimeSpan.FromMilliseconds(250);

    /// <inheritdoc/>
    public Task<JobInfo?> GetJobAsync(string id, CancellationToken cancellationToken = default) =>
        PollAsync(id, TimeSpan.Zero, cancellationToken);

    /// <inheritdoc/>
    public async Task<JobInfo?> WaitForJobAsync(string id, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        TimeSpan limit = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout;
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.Zero, nameof(timeout));
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                TimeSpan wait = Remaining() is var remaining && remaining < MaxPollTime ? remaining : MaxPollTime;
                JobInfo? job = await PollAsync(id, wait, cancellationToken).ConfigureAwait(false);
                if (job is null || job.IsFinished || Remaining() == TimeSpan.Zero)
                    return job;
            }
            catch (RaftQueueException exception) when (exception.Status is 0 or (>= 500 and not 501) && Remaining() > OutagePause)
            {
                await BlockingCalls.DelayAsync(OutagePause, cancellationToken).ConfigureAwait(false);
            }
        }

        TimeSpan Remaining() => new(Math.Max(0, (limit - Stopwatch.GetElapsedTime(start)).Ticks));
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
