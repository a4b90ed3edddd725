using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The index that a node must have applied to be ready. It starts as the commit index at the time the node learned of its leader,
/// and then trails the commit index by one to two seconds. Applying always lags slightly, so with large entries a node might
/// never reach the latest commit index even though it serves every request.
/// </summary>
internal sealed class ReadinessIndex
{
    private const long RenewMicroseconds = 1_000_000;

    private (NodeId Leader, Term Term) _leadership;
    private LogIndex _next;
    private long _renewedAt;

    /// <summary>
    /// The log index that this node must reach to count as ready, or zero if no entry is known to be committed.
    /// </summary>
    public LogIndex Index { get; private set; }

    /// <summary>
    /// Updates the log index that this node must reach in order to count as ready. Called every few dozen milliseconds.
    /// </summary>
    /// <param name="appliedByPeers">
    /// The highest index that a peer has applied, if known. It limits the index, so that equally slow nodes all stay ready.
    /// </param>
    public void Update(
        (NodeId Leader, Term Term) leadership,
        LogIndex committed,
        long nowMicroseconds,
        LogIndex? appliedByPeers = null
    )
    {
        if (leadership != _leadership || Index == LogIndex.Zero)
        {
            _leadership = leadership;
            Index = _next = committed;
            _renewedAt = nowMicroseconds;
        }
        else if (nowMicroseconds - _renewedAt >= RenewMicroseconds)
        {
            Index = _next;
            _next = LogIndex.Min(committed, LogIndex.Max(Index, appliedByPeers ?? committed));
            _renewedAt = nowMicroseconds;
        }
    }
}
