namespace RaftQueue.Runtime;

/// <summary>
/// A worker's outcomes, followed by its lease request without a wait. Disposing the group routes them together, so that they
/// reach the leader in one message and can share a log entry. Not thread-safe.
/// </summary>
public sealed class RequestGroup(Node node) : IDisposable
{
    /// <summary>Like every lease request, the message overtakes bulk traffic, so it must be small.</summary>
    private const int MaxSharedBytes = 16 * 1024;

    private List<PendingRequest>? _requests = [];

    /// <summary>Returns false if the group has already been routed.</summary>
    internal bool TryAdd(PendingRequest request)
    {
        _requests?.Add(request);
        return _requests is not null;
    }

    public void Dispose()
    {
        if (_requests is { } requests)
            node.Parts.Replica.Post(now => Route(requests, now));
        _requests = null;
    }

    private void Route(List<PendingRequest> requests, long nowMicroseconds)
    {
        // A caller that had already left has cancelled its lease request.
        requests.RemoveAll(static request => request.Rejected);
        bool isShared = requests is [_, .., { IsLease: true }] && requests.Sum(static each => each.Body.Length) <= MaxSharedBytes;
        int size = isShared ? requests.Count(each => each.Shard == requests[^1].Shard) : 0;
        foreach (PendingRequest request in requests)
        {
            request.GroupSize = request.Shard == requests[^1].Shard ? size : 0;
            node.Parts.Replica.Shard(request.Shard).Router.Route(request, nowMicroseconds);
        }
    }
}
