using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Rebuilds one shard's log while the WAL is scanned. Normally the entries form one contiguous range. After an unreadable batch,
/// entries that do not connect to the known ones start a separate range (an "island"), and later batches determine which range
/// the log continued from. Comparing the entries found with the log end that the batches record reveals what was lost.
/// </summary>
internal sealed class ReplayedShard
{
    private readonly List<EntrySlots> _islands = [];
    private bool _seen;
    private LogIndex _relocateNext;

    /// <summary>
    /// Gets the shard's state according to the batch headers scanned so far, regardless of whether the entries were readable.
    /// </summary>
    public ShardRow Recorded { get; private set; }

    /// <summary>Gets the recovered log entries that the node may use. Set by <see cref="Finish"/>.</summary>
    public EntrySlots Slots { get; private set; } = new();

    /// <summary>
    /// Gets where the log ended before entries were lost, in this recovery or an earlier one, or zero if no entries are missing.
    /// Until its log reaches this position again, the node must not campaign or vote for a candidate whose log is behind it. See
    /// <c>RecoveredShard.VoteFloor</c>.
    /// </summary>
    public LogPosition Floor { get; private set; }

    /// <summary>
    /// Gets every contiguous range of intact entries, oldest first, including those that corruption has cut off from
    /// <see cref="Slots"/>. Set by <see cref="Finish"/>.
    /// </summary>
    public IReadOnlyList<EntrySlots> Ranges { get; private set; } = [];

    /// <summary>Gets whether this scan found that entries which no checkpoint covers are missing.</summary>
    public bool IsCorrupt { get; private set; }

    /// <summary>Gets the shard's recovered state, in the form that the next batch header will store.</summary>
    public ShardRow Row => new(Slots.Base, Slots.Last, Floor);

    /// <summary>
    /// Applies the shard state stored in a batch header, which describes the shard before that batch's own records.
    /// </summary>
    public void ApplyRow(ShardRow row)
    {
        if (!_seen)
        {
            _seen = true;
            Slots.Reset(row.Last);
        }
        else if (Slots.Last != row.Last)
        {
            ContinueFrom(row.Last);
        }

        Recorded = row;
    }

    /// <summary>
    /// Prepares to replay a log record that appends a run of consecutive entries, and drops any earlier entries that the run
    /// overwrites. The caller then passes each new entry to <see cref="Add"/>.
    /// </summary>
    public void BeginRun(BatchRecord run)
    {
        ContinueFrom(run.Before);
        Recorded = Recorded.EndingAt(run.Last);
    }

    public void Add(EntrySlot slot) => Slots.Add(slot);

    public void Restart(BatchRecord record)
    {
        _islands.Clear();
        Slots = new EntrySlots();
        Slots.Reset(record.Last);
        Recorded = new ShardRow(record.Last, record.Last, Recorded.Floor).EndingAt(record.Last);
    }

    /// <summary>
    /// Replays a record from a batch whose data is corrupt. The recorded end of the log advances, but no entries are added.
    /// </summary>
    public void ApplyLost(BatchRecord record)
    {
        if (record.Kind == BatchRecordKind.Restart)
        {
            Restart(record);
        }
        else
        {
            Recorded = Recorded.EndingAt(record.Last);
        }
    }

    /// <summary>
    /// Completes the replay by setting <see cref="Slots"/> to the usable entries. If any are missing, it also sets
    /// <see cref="IsCorrupt"/> and records in <see cref="Floor"/> where the log ended before the loss.
    /// </summary>
    public void Finish()
    {
        LogPosition released = Recorded.Released;
        bool complete = Slots.Last == Recorded.Last && Slots.Base.Index <= released.Index && released.Index <= Slots.Last.Index;
        Floor = Recorded.Floor;
        Ranges = [.. _islands, Slots];
        if (!complete)
        {
            IsCorrupt = true;
            if (Recorded.Last.IsUpToDateWith(Floor))
                Floor = Recorded.Last;
            _islands.Add(Slots);
            int best = _islands.FindLastIndex(island => island.Contains(released));
            Slots = best >= 0 ? _islands[best] : new EntrySlots();
            if (best < 0)
                Slots.Reset(released);
        }

        if (released.Index > Slots.Base.Index)
            Slots.RemoveThrough(released.Index);
        _islands.Clear();
        _relocateNext = Slots.Last.Index;
    }

    /// <summary>
    /// Updates the positions of a batch's entries after the batch was copied to <paramref name="to"/>. Must be called for the
    /// newest batch first.
    /// </summary>
    public void Relocate(WalPosition from, WalPosition to)
    {
        for (; Slots.Holds(_relocateNext); _relocateNext = _relocateNext.Previous)
        {
            ref EntrySlot slot = ref Slots.At(_relocateNext);
            if (slot.Position < from)
                break;
            slot.Position = to with { Offset = slot.Position.Offset - from.Offset + to.Offset };
        }
    }

    /// <summary>
    /// Makes the replay continue after <paramref name="position"/>. Selects the newest range of entries that contains the
    /// position and truncates it there, or starts a new, disconnected range if none does.
    /// </summary>
    private void ContinueFrom(LogPosition position)
    {
        if (!Slots.Contains(position))
        {
            int found = _islands.FindLastIndex(island => island.Contains(position));
            if (found < 0)
            {
                _islands.Add(Slots);
                Slots = new EntrySlots();
                Slots.Reset(position);
                return;
            }

            Slots = _islands[found];
            _islands.RemoveRange(found, _islands.Count - found);
        }

        Slots.TruncateAfter(position.Index);
    }
}
