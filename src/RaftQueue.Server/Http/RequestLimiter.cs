using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Http;

/// <summary>
/// The admission class of a request. Each class has its own capacity in the <see cref="RequestLimiter"/>, so that new work cannot
/// starve requests that finish work.
/// </summary>
internal enum WorkLane
{
    /// <summary>Status requests that this node can serve immediately. They are always admitted.</summary>
    Status,

    /// <summary>
    /// Requests that finish existing work, such as acks and cancellations, and an operator's remedies, such as capping a queue.
    /// They are admitted even when new work is rejected.
    /// </summary>
    Finishing,

    NewWork,
}

/// <summary>
/// Limits the memory used by request bodies, from before the first byte is received until the response is sent. Requests over the
/// limit wait in FIFO order and are rejected after a timeout. A quarter of the capacity is reserved for requests that finish
/// work, such as acks. Long waits that keep their body (see <see cref="TryRetain"/>) may use only half of the remainder.
/// Thread-safe.
/// </summary>
/// <param name="maxBytes">The limit for all bodies together. A body of the maximum size always fits.</param>
/// <param name="maxBodyBytes">The maximum size of one body, which is also assumed for a body of unknown length.</param>
/// <param name="waitMs">
/// How long a request waits for capacity. A request that finishes a job waits five times as long, because the job's lease would
/// otherwise expire.
/// </param>
/// <param name="refusals">Where a timeout is recorded.</param>
internal sealed class RequestLimiter(long maxBytes, int maxBodyBytes, int waitMs = 2_000, RecentRefusals? refusals = null)
    : IDisposable
{
    /// <summary>Bodies up to this size are not counted, because the connection limit already bounds them.</summary>
    private const int UnlimitedBytes = 16 * 1024;
    private const int BytesPerPermit = 1024;

    private readonly ConcurrencyLimiter _newWork = Limiter(NewWorkBytes(maxBytes, maxBodyBytes));
    private readonly ConcurrencyLimiter _finishing = Limiter(Math.Max(maxBytes / 4, maxBodyBytes));
    private readonly long _maxRetainedBytes = maxBytes / 8 * 3;
    private long _retainedBytes;

    /// <summary>The memory that the bodies of new work use. A request that finds it full waits before it is refused.</summary>
    public BoundUsage Usage
    {
        get
        {
            long permits = PermitsFor(NewWorkBytes(maxBytes, maxBodyBytes));
            long used = permits - _newWork.GetStatistics()!.CurrentAvailablePermits;
            return new(Bound.RequestBodyBytes, used * BytesPerPermit, permits * BytesPerPermit) { IsReached = false };
        }
    }

    /// <summary>
    /// Acquires capacity for the request's body, or returns null on timeout. Dispose the result after the response has been sent.
    /// </summary>
    public ValueTask<IDisposable?> AcquireAsync(HttpContext http, WorkLane lane)
    {
        int bytes = LimitedBytes(http);
        if (bytes == 0 || lane == WorkLane.Status)
            return ValueTask.FromResult<IDisposable?>(Unlimited.Instance);
        return AcquireAsync(bytes, lane, http.RequestAborted);
    }

    /// <summary>Acquires capacity for the given number of bytes, or returns null on timeout.</summary>
    public ValueTask<IDisposable?> AcquireAsync(int bytes, WorkLane lane, CancellationToken requestAborted) =>
        WaitAsync(lane, PermitsFor(Math.Min(bytes, maxBodyBytes)), requestAborted);

    /// <summary>
    /// Returns whether an admitted request may keep its body in memory during a long wait, such as a long poll. The caller must
    /// pass <paramref name="bytes"/> to <see cref="Release"/> afterwards.
    /// </summary>
    public bool TryRetain(HttpContext http, out int bytes)
    {
        bytes = LimitedBytes(http);
        if (Interlocked.Add(ref _retainedBytes, bytes) <= _maxRetainedBytes || bytes == 0)
            return true;
        Release(bytes);
        bytes = 0;
        return false;
    }

    public void Release(int bytes) => Interlocked.Add(ref _retainedBytes, -bytes);

    public void Dispose()
    {
        _newWork.Dispose();
        _finishing.Dispose();
    }

    private int LimitedBytes(HttpContext http)
    {
        long bytes = http.Request.ContentLength ?? (RequestContext.HasBody(http) ? maxBodyBytes : 0);
        return bytes <= UnlimitedBytes ? 0 : (int)Math.Min(bytes, maxBodyBytes);
    }

    private async ValueTask<IDisposable?> WaitAsync(WorkLane lane, int permits, CancellationToken requestAborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(requestAborted);
        timeout.CancelAfter(lane == WorkLane.Finishing ? 5 * waitMs : waitMs);
        try
        {
            return await (lane == WorkLane.Finishing ? _finishing : _newWork).AcquireAsync(permits, timeout.Token);
        }
        catch (OperationCanceledException) when (!requestAborted.IsCancellationRequested)
        {
            refusals?.Add(Bound.RequestBodyBytes);
            return null;
        }
    }

    private static long NewWorkBytes(long maxBytes, int maxBodyBytes) => Math.Max(maxBytes / 4 * 3, maxBodyBytes);

    private static int PermitsFor(long bytes) => (int)((bytes + BytesPerPermit - 1) / BytesPerPermit);

    private static ConcurrencyLimiter Limiter(long bytes) =>
        new(
            new ConcurrencyLimiterOptions
            {
                PermitLimit = PermitsFor(bytes),
                QueueLimit = int.MaxValue,
                QueueProcessingOrder = QueueProcessingOrder.OldestFirst,
            }
        );

    private sealed class Unlimited : IDisposable
    {
        public static readonly Unlimited Instance = new();

        public void Dispose() { }
    }
}
