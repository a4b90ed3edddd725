using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Tracks which request numbers were applied: for each origin, the highest number and the exact set within 65,536 below it.
/// </summary>
public sealed class ModelRequests
{
    private const ulong Window = 65_536;

    private readonly Dictionary<Incarnation, (ulong Highest, HashSet<ulong> Applied)> _origins = [];

    /// <summary>Returns whether the number was marked and is still within the window.</summary>
    public bool IsMarked(Incarnation origin, ulong number) =>
        _origins.TryGetValue(origin, out (ulong Highest, HashSet<ulong> Applied) known)
        && known.Applied.Contains(number)
        && known.Highest - number < Window;

    /// <summary>Marks a number as applied. Returns false if it already counts as applied.</summary>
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
