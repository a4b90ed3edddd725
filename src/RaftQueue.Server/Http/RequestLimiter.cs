using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Http;

/// <summary>
/// The admission class of a request. Each class has its own capacity in the <see cref="RequestLimiter"/>, so that new work cannot
/// starve requests that finish work.
/// </summary>
internal enum WorkLane
{
    /// <summary>Status requests that this node can serve by itself. The connection and memory limits always admit them.</summary>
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
/// Each token gets only its share of each part. Thread-safe.
/// </summary>
/// <param name="maxBytes">The limit for all bodies together. A body of the maximum size always fits.</param>
/// <param name="maxBodyBytes">The maximum size of one body, which is also assumed for a body of unknown length.</param>
/// <param name="waitMs">
/// How long a request waits for capacity. A request that finishes a job waits five times as long, because the job's lease would
/// otherwise expire.
/// </param>
/// <param name="rejections">Where a timeout is recorded.</param>
internal sealed class RequestLimiter(long maxBytes, int maxBodyBytes, int waitMs = 2_000, RecentRejections? rejections = null)
{
    /// <summary>Bodies up to this size are not counted, because the connection limit already bounds them.</summary>
    private const int UnlimitedBytes = 16 * 1024;

    private readonly BodyMemory _newWork = MemoryOf(maxBytes / 4 * 3, maxBodyBytes);
    private readonly BodyMemory _finishing = MemoryOf(maxBytes / 4, maxBodyBytes);
    private readonly BodyMemory _retained = new(maxBytes / 8 * 3);

    /// <summary>The memory that the bodies of new work use. A request that finds it full waits before it is refused.</summary>
    public BoundUsage Usage => new(Bound.RequestBodyBytes, _newWork.UsedBytes, _newWork.CapacityBytes) { IsReached = false };

    /// <summary>
    /// Acquires capacity for the request's body, or returns null on timeout. Dispose the result after the response has been sent.
    /// </summary>
    public ValueTask<IDisposable?> AcquireAsync(Caller caller, HttpContext http, WorkLane lane, bool mayHaveOutcomes = false)
    {
        int bytes = LimitedBytes(http);
        if (bytes == 0 || lane == WorkLane.Status)
            return ValueTask.FromResult<IDisposable?>(Unlimited.Instance);
        // An outcome applies even if its caller has left.
        return AcquireAsync(caller, bytes, lane, mayHaveOutcomes ? CancellationToken.None : http.RequestAborted);
    }

    /// <summary>Acquires capacity for the given number of bytes, or returns null on timeout.</summary>
    public async ValueTask<IDisposable?> AcquireAsync(Caller caller, int bytes, WorkLane lane, CancellationToken requestAborted)
    {
        BodyMemory memory = lane == WorkLane.Finishing ? _finishing : _newWork;
        bytes = Math.Min(bytes, maxBodyBytes);
        if (memory.TryAcquire(caller.ShareName, bytes) is { } immediate)
            return immediate;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(requestAborted);
        timeout.CancelAfter(lane == WorkLane.Finishing ? 5 * waitMs : waitMs);
        if (await memory.AcquireAsync(caller.ShareName, bytes, timeout.Token) is { } awaited)
            return awaited;
        requestAborted.ThrowIfCancellationRequested();
        rejections?.Add(Bound.RequestBodyBytes);
        return null;
    }

    /// <summary>
    /// Lets an admitted request keep its body in memory during a long wait, such as a long poll, until the result is disposed.
    /// Returns null if the request must not wait.
    /// </summary>
    public IDisposable? TryRetain(Caller caller, HttpContext http) =>
        LimitedBytes(http) is > 0 and int bytes ? _retained.TryAcquire(caller.ShareName, bytes) : Unlimited.Instance;

    /// <summary>The largest body must fit into one token's share, or a single slow upload would block all others.</summary>
    private static BodyMemory MemoryOf(long bytes, int maxBodyBytes) =>
        new(Math.Max(bytes, maxBodyBytes + (maxBodyBytes / TokenShares.HeldPerFree)));

    private int LimitedBytes(HttpContext http)
    {
        long bytes = http.Request.ContentLength ?? (RequestContext.HasBody(http) ? maxBodyBytes : 0);
        return bytes <= UnlimitedBytes ? 0 : (int)Math.Min(bytes, maxBodyBytes);
    }

    private sealed class Unlimited : IDisposable
    {
        public static readonly Unlimited Instance = new();

        public void Dispose() { }
    }
}
