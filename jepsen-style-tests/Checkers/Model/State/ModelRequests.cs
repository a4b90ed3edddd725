using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Detects duplicate commands in the log. For each node incarnation that sends requests, it tracks the highest applied request
/// number and which of the 65,536 numbers below it were applied.
/// </summary>
public sealed class ModelRequests
{
    private const ulong Window = 65_536;

    private readonly Dictionary<Incarnation, (ulong Highest, HashSet<ulong> Applied)> _origins = [];

    /// <summary>
    /// Returns whether the request with this number from <c>origin</c> was already applied. Only a window of the most recent
    /// request numbers is remembered; for older ones, the result is false.
    /// </summary>
    public bool IsMarked(Incarnation origin, ulong number) =>
        _origins.TryGetValue(origin, out (ulong Highest, HashSet<ulong> Applied) known)
        && known.Applied.Contains(number)
        && known.Highest - number < Window;

    /// <summary>
    /// Marks a request number as applied. Returns false if it was already marked, or is so old that it is outside the window and
    /// is assumed to be a duplicate.
    /// </summary>
    public bool TryMark(Incarnation origin, ulong number)
    {
        if (!_origins.TryGetValue(origin, out (ulong Highest, HashSet<ulong> Applied) known))
            known = (0, []);
        if (number <= known.Highest && known.Highest - number >= Window)
            return false;
        if (!known.Applied.Add(number))
            return false;
        _origins[origin] = (Math.Max(known.Highest, number), known.Applied);
        return true;
    }
}
