using System.Diagnostics.CodeAnalysis;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The requests from this node's clients that are awaiting an outcome, by shard and request number. Their count and total size
/// are limited. Thread-safe.
/// </summary>
internal sealed class ReplyTable(int maxRequests, long maxBytes)
{
    /// <summary>
    /// Requests that finish existing work, such as acknowledgments, are admitted up to this multiple of the request limit for new
    /// work.
    /// </summary>
    public const int FinishingFactor = 2;

    /// <summary>
    /// The extra bytes allowed for requests that finish existing work, such as acknowledgments, capped at the limit for new work.
    /// It is enough for two of the largest requests.
    /// </summary>
    private const long FinishingBytes = 16L * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<ShardId, Dictionary<ulong, PendingRequest>> _shards = [];
    private readonly TokenShares _countShares = new();
    private readonly TokenShares _byteShares = new();
    private int _count;
    private long _bytes;

    public int Count
    {
        get
        {
            lock (_gate)
                return _count;
        }
    }

    /// <summary>The total size of the requests' bodies.</summary>
    public long Bytes
    {
        get
        {
            lock (_gate)
                return _bytes;
        }
    }

    /// <summary>Whether the node is stopping and accepts no more requests.</summary>
    public bool IsClosed { get; private set; }

    public void Close()
    {
        lock (_gate)
            IsClosed = true;
    }

    /// <summary>Closes the table if no request is in flight, and returns whether none is.</summary>
    public bool CloseIfEmpty()
    {
        lock (_gate)
        {
            IsClosed |= _count == 0;
            return _count == 0;
        }
    }

    /// <summary>
    /// Returns the limit on the total size of in-flight requests. It is <paramref name="maxBytes"/> for new work, and higher for
    /// requests that finish work, such as acks.
    /// </summary>
    public static long BytesFor(bool finishing, long maxBytes) =>
        finishing ? maxBytes + Math.Min(maxBytes, FinishingBytes) : maxBytes;

    /// <summary>Adds a request and returns <see cref="NotAppliedReason.None"/>, or returns why it is rejected.</summary>
    public NotAppliedReason Add(PendingRequest request)
    {
        int factor = request.IsFinishing ? FinishingFactor : 1;
        long bytesLimit = BytesFor(request.IsFinishing, maxBytes);
        lock (_gate)
        {
            if (IsClosed)
                return NotAppliedReason.Stopping;
            if (_count >= maxRequests * factor || _bytes + request.Body.Length > bytesLimit)
                return NotAppliedReason.Overloaded;
            if (!request.IsFinishing && !IsWithinShare(request))
                return NotAppliedReason.RequestShareUsed;
            if (!_shards.TryGetValue(request.Shard, out Dictionary<ulong, PendingRequest>? requests))
                _shards.Add(request.Shard, requests = []);
            requests.Add(request.Number, request);
            Charge(request, 1);
            return NotAppliedReason.None;
        }
    }

    /// <summary>Returns which of the two limits has refused a request whose body has this size.</summary>
    public Bound FullerBound(int bodyBytes) =>
        (double)Count / maxRequests >= (double)(Bytes + bodyBytes) / maxBytes ? Bound.PendingRequests : Bound.PendingRequestBytes;

    /// <summary>Removes a request, which the caller must then complete.</summary>
    public bool TryTake(ShardId shard, ulong number, [NotNullWhen(true)] out PendingRequest? request)
    {
        request = null;
        lock (_gate)
        {
            if (
                !_shards.TryGetValue(shard, out Dictionary<ulong, PendingRequest>? requests)
                || !requests.Remove(number, out request)
            )
                return false;
            Charge(request, -1);
            return true;
        }
    }

    /// <summary>Removes this request unless it has already been completed.</summary>
    public bool TryTake(PendingRequest request) => TryTake(request.Shard, request.Number, out _);

    public bool TryGet(ShardId shard, ulong number, [NotNullWhen(true)] out PendingRequest? request)
    {
        request = null;
        lock (_gate)
            return _shards.GetValueOrDefault(shard)?.TryGetValue(number, out request) == true;
    }

    /// <summary>Appends every open request of a shard, oldest first.</summary>
    public void CopyTo(ShardId shard, List<PendingRequest> into)
    {
        lock (_gate)
        {
            if (_shards.TryGetValue(shard, out Dictionary<ulong, PendingRequest>? requests))
                into.AddRange(requests.Values);
        }

        into.Sort(static (left, right) => left.Number.CompareTo(right.Number));
    }

    private bool IsWithinShare(PendingRequest request) =>
        _countShares.Allows(request.ShareName, 1, maxRequests - _count)
        && _byteShares.Allows(request.ShareName, request.Body.Length, maxBytes - _bytes);

    private void Charge(PendingRequest request, int sign)
    {
        _count += sign;
        _bytes += sign * request.Body.Length;
        _countShares.Add(request.ShareName, sign);
        _byteShares.Add(request.ShareName, sign * request.Body.Length);
    }
}
