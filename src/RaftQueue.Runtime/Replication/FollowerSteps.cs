using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Makes a leader wait until its followers have applied a step of background work. A slower follower would otherwise fall further
/// behind with every step, and delay the requests that it receives. Owned by the replica loop.
/// </summary>
internal sealed class FollowerSteps
{
    // The wait is bounded, so that the work finishes however slow a follower is.
    private const long MaxWaitMicroseconds = 100_000;

    // A follower that has not reported for this long is down or stalled, and is not awaited.
    private const long SilentMicroseconds = 1_000_000;

    private readonly Dictionary<NodeId, (LogIndex Index, long AtMicroseconds)> _reports = [];
    private LogIndex _step;
    private long _proposedAtMicroseconds;

    /// <summary>The monotonic time until which the next step waits, or 0 if no follower is behind.</summary>
    public long WaitUntilMicroseconds
    {
        get
        {
            foreach ((LogIndex index, long atMicroseconds) in _reports.Values)
            {
                if (index < _step && _proposedAtMicroseconds - atMicroseconds < SilentMicroseconds)
                    return _proposedAtMicroseconds + MaxWaitMicroseconds;
            }

            return 0;
        }
    }

    public void Proposed(LogIndex step, long nowMicroseconds) => (_step, _proposedAtMicroseconds) = (step, nowMicroseconds);

    public void Applied(NodeId follower, LogIndex step, long nowMicroseconds) => _reports[follower] = (step, nowMicroseconds);
}
