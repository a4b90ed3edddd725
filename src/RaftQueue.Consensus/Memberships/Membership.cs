using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Tracks the effective membership, which is the latest one in the log, committed or not (Raft thesis 4.1), and the earlier
/// memberships that take effect again if the log is truncated.
/// </summary>
internal sealed class Membership
{
    private readonly List<(LogIndex Index, MembershipRecord Record)> _history = [];

    /// <summary>The effective membership, or null if the node has none.</summary>
    public MembershipRecord? Current => _history.Count == 0 ? null : _history[^1].Record;

    /// <summary>The membership before the effective one, or null if there is no earlier one.</summary>
    public MembershipRecord? Previous => _history.Count < 2 ? null : _history[^2].Record;

    /// <summary>
    /// The log index of the effective membership, or zero if there is none or it is the bootstrap membership that is not in the
    /// log yet.
    /// </summary>
    public LogIndex CurrentIndex => _history.Count == 0 ? LogIndex.Zero : _history[^1].Index;

    /// <summary>Sets the bootstrap membership, which is effective until the first entry is appended.</summary>
    public void SetProvisional(MembershipRecord record)
    {
        Invariant.That(_history.Count == 0 || CurrentIndex.Value == 0, "a provisional membership precedes all others");
        _history.Clear();
        _history.Add((LogIndex.Zero, record));
    }

    public void Append(LogIndex index, MembershipRecord record)
    {
        Invariant.That(_history.Count == 0 || index > CurrentIndex, "memberships are appended in log order");
        _history.Add((index, record));
    }

    /// <summary>
    /// Removes the memberships at or after <paramref name="index"/>. Returns true if the effective membership changed.
    /// </summary>
    public bool Truncate(LogIndex index)
    {
        int before = _history.Count;
        while (_history.Count > 0 && CurrentIndex >= index && CurrentIndex.Value > 0)
            _history.RemoveAt(_history.Count - 1);
        return _history.Count != before;
    }

    /// <summary>Replaces the memberships through <paramref name="index"/> with that of a checkpoint.</summary>
    public void Compact(LogIndex index, MembershipRecord record)
    {
        int covered = _history.FindLastIndex(held => held.Index <= index);
        if (covered >= 0)
        {
            (LogIndex at, MembershipRecord held) = _history[covered];
            Invariant.That(at.Value == 0 || held.Equals(record), "a checkpoint holds the membership in effect at its index");
        }

        _history.RemoveRange(0, covered + 1);
        _history.Insert(0, (index, record));
    }

    /// <summary>Resets the history after the log was replaced by a checkpoint.</summary>
    public void Reset(LogIndex index, MembershipRecord record)
    {
        _history.Clear();
        _history.Add((index, record));
    }
}
