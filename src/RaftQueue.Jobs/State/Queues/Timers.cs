using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// All timers of the shard, in one tree ordered by (time, kind, sequence). The insertions and removals of a log entry are applied
/// as a batch, because jobs that are leased or finished together have adjacent timers.
/// </summary>
internal sealed class Timers(OrderedTree tree)
{
    private const int KindShift = 52;
    private const long SequenceMask = (1L << KindShift) - 1;

    /// <summary>
    /// The due time of timers that never fire. Such a timer only marks something that is waiting for delivery to another shard.
    /// </summary>
    public const long Never = TreeEntry.MaxMajor;

    private static readonly TreeEntry BeforeMessages = Entry(TimerKind.Message, Never, 0, 0);

    // Timer insertions and removals that have not been applied to the timer tree yet.
    private readonly List<TreeEntry> _pendingInserts = [];
    private readonly List<TreeEntry> _pendingRemovals = [];
    private long _earliestPendingInsert = long.MaxValue;

    /// <summary>The number of messages that are waiting to be delivered to other shards.</summary>
    public long MessageCount { get; private set; }

    /// <summary>The time of the earliest timer in Unix milliseconds, or <c>long.MaxValue</c> if there is none.</summary>
    public long NextMs => Tree.TryFirst(out TreeEntry first) && first.Major != Never ? first.Major : long.MaxValue;

    /// <summary>The tree that stores the timers. Accessing it first applies all buffered insertions and removals.</summary>
    private OrderedTree Tree
    {
        get
        {
            Flush();
            return tree;
        }
    }

    public void Insert(TimerKind kind, long time, ulong sequence, long value)
    {
        _pendingInserts.Add(Entry(kind, time, sequence, value));
        _earliestPendingInsert = Math.Min(_earliestPendingInsert, time);
        if (kind == TimerKind.Message)
            MessageCount++;
    }

    public void Remove(TimerKind kind, long time, ulong sequence, long value)
    {
        _pendingRemovals.Add(Entry(kind, time, sequence, value));
        if (kind == TimerKind.Message)
            MessageCount--;
    }

    public void Remove(in TreeEntry entry) => _pendingRemovals.Add(entry);

    /// <summary>
    /// Applies the buffered timer insertions and removals to the timer tree. Must be called before the current log entry has
    /// finished being applied.
    /// </summary>
    public void Flush()
    {
        if (_pendingInserts.Count == 0 && _pendingRemovals.Count == 0)
            return;
        Sort(_pendingInserts);
        Sort(_pendingRemovals);
        CancelOutPairs();
        tree.RemoveAll(CollectionsMarshal.AsSpan(_pendingRemovals));
        tree.InsertAll(CollectionsMarshal.AsSpan(_pendingInserts));
        _pendingInserts.Clear();
        _pendingRemovals.Clear();
        _earliestPendingInsert = long.MaxValue;
    }

    private static void Sort(List<TreeEntry> entries)
    {
        for (int i = 1; i < entries.Count; i++)
        {
            if (!entries[i].IsBefore(entries[i - 1]))
                continue;
            entries.Sort(
                static (one, other) =>
                    one.IsBefore(other) ? -1
                    : other.IsBefore(one) ? 1
                    : 0
            );
            return;
        }
    }

    /// <summary>
    /// Drops each timer that appears in both the pending inserts and the pending removals, because the two cancel out in either
    /// order.
    /// </summary>
    private void CancelOutPairs()
    {
        int insert = 0;
        int removal = 0;
        int common = 0;
        while (insert < _pendingInserts.Count && removal < _pendingRemovals.Count)
        {
            if (_pendingInserts[insert] == _pendingRemovals[removal])
            {
                common++;
                insert++;
                removal++;
            }
            else if (_pendingInserts[insert].IsBefore(_pendingRemovals[removal]))
            {
                _pendingInserts[insert - common] = _pendingInserts[insert++];
            }
            else
            {
                _pendingRemovals[removal - common] = _pendingRemovals[removal++];
            }
        }

        if (common == 0)
            return;
        _pendingInserts.RemoveRange(insert - common, common);
        _pendingRemovals.RemoveRange(removal - common, common);
    }

    /// <summary>Initializes <see cref="MessageCount"/> after the state has been opened.</summary>
    public void CountMessages()
    {
        for (TreeEntry last = default; TryNextMessage(ref last); )
            MessageCount++;
    }

    /// <summary>
    /// Advances <c>last</c> to the timer that marks the next undelivered message to another shard. Pass the default value to get
    /// the first.
    /// </summary>
    public bool TryNextMessage(ref TreeEntry last) => Tree.TryNext(last == default ? BeforeMessages : last, out last);

    /// <summary>Whether the message with this number is in the outbox. False for 0.</summary>
    public bool HasMessage(ulong number)
    {
        TreeEntry key = Entry(TimerKind.Message, Never, number, 0);
        return Tree.TryNext(key, out TreeEntry found) && found.Minor == key.Minor;
    }

    /// <summary>Whether the outbox has a message with this number or a lower one.</summary>
    public bool HasMessageThrough(ulong number) =>
        Tree.TryNext(BeforeMessages, out TreeEntry oldest) && (ulong)(oldest.Minor & SequenceMask) <= number;

    /// <summary>Finds the first timer that sorts after <c>after</c>, which does not have to be in the tree.</summary>
    public bool TryNext(in TreeEntry after, out TreeEntry entry) => Tree.TryNext(after, out entry);

    /// <summary>Finds the earliest timer if it is due.</summary>
    public bool TryDue(long now, out TimerKind kind, out TreeEntry entry)
    {
        kind = TimerKind.None;
        // Usually no timer is due, in which case the pending changes need not be flushed.
        if (_earliestPendingInsert > now && !(tree.TryFirst(out entry) && entry.Major <= now))
            return false;
        if (!(Tree.TryFirst(out entry) && entry.Major <= now))
            return false;
        kind = KindOf(entry);
        return true;
    }

    /// <summary>
    /// Finds the timer that became due last, if that was within <see cref="JobLimits.RecentTimerMs"/> and its time or kind
    /// differs from that of the earliest timer.
    /// </summary>
    public bool TryRecent(long now, out TreeEntry entry) =>
        Tree.TryLastThrough(now, out entry)
        && entry.Major > now - JobLimits.RecentTimerMs
        && tree.TryFirst(out TreeEntry first)
        && (entry.Major != first.Major || KindOf(entry) != KindOf(first));

    /// <summary>Copies the earliest due timers and returns their number.</summary>
    public int CopyDue(long now, Span<TreeEntry> into) => Tree.CopyThrough(now, into);

    public static TimerKind KindOf(in TreeEntry entry) => (TimerKind)(entry.Minor >> KindShift);

    private static TreeEntry Entry(TimerKind kind, long time, ulong sequence, long value)
    {
        Invariant.That(sequence <= (ulong)SequenceMask, "a shard enqueues fewer than 2^52 jobs");
        return new TreeEntry(time, ((long)kind << KindShift) | (long)sequence, value);
    }
}
