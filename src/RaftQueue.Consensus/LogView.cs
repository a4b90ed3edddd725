using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The log as consensus sees it: a checkpoint, followed by durable entries (read from the stored log), followed by entries that
/// are not yet known to be durable (kept in memory here).
/// </summary>
internal sealed class LogView
{
    private readonly IStoredLog _stored;
    private readonly List<LogEntry> _unstable = [];
    private LogIndex _floor;
    private LogIndex _supersededFrom;

    public LogView(IStoredLog stored, RaftStart start)
    {
        _stored = stored;
        CheckpointIndex = start.CheckpointIndex;
        CheckpointTerm = start.CheckpointTerm;
        bool empty = stored.LastIndex < CheckpointIndex || stored.LastIndex < stored.FirstIndex;
        // Entries are missing if the log starts later than right after the checkpoint. This can happen even to an empty log, if
        // it was restarted after a newer checkpoint that this node acknowledged and has since lost.
        bool hasGap = stored.FirstIndex > CheckpointIndex.Next;
        // If the node crashed after storing a peer's checkpoint but before discarding its old log, that log may conflict with the
        // committed entries that the checkpoint covers.
        bool diverged =
            !empty && stored.TermAt(CheckpointIndex) is { } term && CheckpointIndex.Value > 0 && term != CheckpointTerm;
        if (hasGap)
            LostTail = (stored.TermAt(stored.LastIndex) ?? CheckpointTerm, stored.LastIndex);
        ContinuesCheckpoint = !empty && !hasGap && !diverged;
        if (!ContinuesCheckpoint)
        {
            _floor = CheckpointIndex;
            LastIndex = CheckpointIndex;
            LastTerm = CheckpointTerm;
        }
        else
        {
            LastIndex = stored.LastIndex;
            Term? last = stored.TermAt(stored.LastIndex);
            Invariant.That(last is not null, "a stored log knows the term of its last entry");
            LastTerm = last.Value;
        }

        Durable = LastIndex;
    }

    /// <summary>The last index covered by a durable checkpoint, or zero if there is none.</summary>
    public LogIndex CheckpointIndex { get; private set; }

    public Term CheckpointTerm { get; private set; }

    public LogIndex LastIndex { get; private set; }

    public Term LastTerm { get; private set; }

    /// <summary>The last index that is durable on this node.</summary>
    public LogIndex Durable { get; private set; }

    /// <summary>The total size of the entries that are not yet known to be durable.</summary>
    public long UnstableBytes { get; private set; }

    /// <summary>
    /// The last entry of the stored log, if that log was discarded at startup because of a gap between the checkpoint and its
    /// first entry. The node must not vote for a candidate whose log ends before this entry.
    /// </summary>
    public (Term Term, LogIndex Index)? LostTail { get; }

    /// <summary>
    /// Whether the stored log continues from the checkpoint, and was therefore usable at startup. If not, it must be replaced by
    /// an empty log that begins after the checkpoint.
    /// </summary>
    public bool ContinuesCheckpoint { get; }

    /// <summary>The index of the first entry that is still available to send to followers.</summary>
    public LogIndex FirstIndex => LogIndex.Max(_stored.FirstIndex, _floor.Next);

    /// <summary>
    /// Whether the log's tail may be overwritten now. False while an earlier overwrite is not yet durable, because with two
    /// overwrites in flight, a report of "durable through (index, term)" could refer to the log as it was before the first one.
    /// </summary>
    public bool MayTruncate => _supersededFrom.Value == 0;

    /// <summary>Returns the term of an entry, zero for index zero, or null if the term is unknown.</summary>
    public Term? TermAt(LogIndex index)
    {
        if (index.Value == 0)
            return Term.Zero;
        if (index > LastIndex || index.Value < 0)
            return null;
        if (index == LastIndex)
            return LastTerm;
        if (index == CheckpointIndex)
            return CheckpointTerm;
        if (index > Durable)
            return _unstable[(int)(index - Durable) - 1].Term;
        return index < FirstIndex ? null : _stored.TermAt(index);
    }

    /// <summary>
    /// Returns whether a log that ends with the given entry is at least as up to date as this one (Raft thesis 3.6.1).
    /// </summary>
    public bool IsUpToDate(Term lastTerm, LogIndex lastIndex) => (lastTerm, lastIndex).CompareTo((LastTerm, LastIndex)) >= 0;

    /// <summary>
    /// Returns the last entry at or before <paramref name="index"/> whose term is unknown or at most <paramref name="term"/>. No
    /// later entry can match a log that has <paramref name="term"/> at <paramref name="index"/>.
    /// </summary>
    public LogIndex LastPossibleMatch(LogIndex index, Term term, LogIndex atLeast)
    {
        LogIndex high = LogIndex.Min(index, LastIndex);
        LogIndex low = LogIndex.Max(atLeast, LogIndex.Min(high, FirstIndex.Previous));
        while (low < high)
        {
            // Terms never decrease along a log, so a binary search works.
            LogIndex middle = low + ((high - low + 1) / 2);
            if (TermAt(middle) is { } here && here > term)
                high = middle.Previous;
            else
                low = middle;
        }

        return low;
    }

    /// <summary>Appends an entry, first removing any entries at or after its index.</summary>
    public void Append(LogEntry entry)
    {
        if (entry.Index <= LastIndex)
            TruncateBefore(entry.Index);
        Invariant.That(entry.Index == LastIndex.Next, "an appended entry follows the last entry");
        Invariant.That(entry.Term >= LastTerm, "terms never decrease along a log");
        _unstable.Add(entry);
        UnstableBytes += entry.SizeBytes;
        LastIndex = entry.Index;
        LastTerm = entry.Term;
    }

    /// <summary>
    /// Records that the local log is durable through the given entry. Returns false if that entry is no longer in the log.
    /// </summary>
    public bool Persisted(LogIndex index, Term term)
    {
        if (index <= Durable || TermAt(index) != term)
            return false;
        RemoveUnstable(0, (int)(index - Durable));
        Durable = index;
        if (_supersededFrom.Value > 0 && index >= _supersededFrom)
            _supersededFrom = LogIndex.Zero;
        return true;
    }

    /// <summary>
    /// Reads contiguous entries for sending. Returns 0 if <paramref name="from"/> is unavailable or not in memory yet.
    /// </summary>
    public int Read(LogIndex from, LogIndex to, long maxBytes, List<LogEntry> into)
    {
        if (from < FirstIndex || from > LastIndex)
            return 0;
        to = LogIndex.Min(to, LastIndex);
        int count = 0;
        long bytes = 0;
        if (from <= Durable)
        {
            count = _stored.ReadNow(from, LogIndex.Min(to, Durable), maxBytes, into);
            for (int i = into.Count - count; i < into.Count; i++)
                bytes += into[i].SizeBytes;
            if (count == 0 || from + count <= Durable)
                return count;
        }

        for (LogIndex at = from + count; at <= to; at = at.Next)
        {
            LogEntry entry = _unstable[(int)(at - Durable) - 1];
            bytes += entry.SizeBytes;
            if (bytes > maxBytes && count > 0)
                break;
            into.Add(entry);
            count++;
        }

        return count;
    }

    /// <summary>Records that a durable local checkpoint covers the log through the given entry.</summary>
    public void Compact(LogIndex index, Term term)
    {
        CheckpointIndex = index;
        CheckpointTerm = term;
    }

    /// <summary>
    /// Installs a durable checkpoint from a peer. Returns true if the log matches the checkpoint's index and term, so that the
    /// later entries are kept. Otherwise the log is reset to end at the checkpoint's index.
    /// </summary>
    public bool Install(LogIndex index, Term term)
    {
        bool keepsTail = TermAt(index) == term;
        if (keepsTail)
        {
            if (Durable < index)
            {
                RemoveUnstable(0, (int)(index - Durable));
                Durable = index;
            }
        }
        else
        {
            RemoveUnstable(0, _unstable.Count);
            _supersededFrom = LogIndex.Zero;
            _floor = index;
            LastIndex = index;
            LastTerm = term;
            Durable = index;
        }

        CheckpointIndex = index;
        CheckpointTerm = term;
        return keepsTail;
    }

    private void RemoveUnstable(int from, int count)
    {
        for (int i = from; i < from + count; i++)
            UnstableBytes -= _unstable[i].SizeBytes;
        _unstable.RemoveRange(from, count);
    }

    private void TruncateBefore(LogIndex index)
    {
        Invariant.That(MayTruncate, "an overwrite is durable before the next one starts");
        Invariant.That(index > CheckpointIndex, "entries covered by a checkpoint are never overwritten");
        Term? term = TermAt(index.Previous);
        Invariant.That(term is not null, "the entry before an overwrite is known");
        if (index <= Durable)
        {
            RemoveUnstable(0, _unstable.Count);
            Durable = index.Previous;
        }
        else
        {
            int keep = (int)(index - Durable) - 1;
            RemoveUnstable(keep, _unstable.Count - keep);
        }

        LastIndex = index.Previous;
        LastTerm = term.Value;
        _supersededFrom = index;
    }
}
