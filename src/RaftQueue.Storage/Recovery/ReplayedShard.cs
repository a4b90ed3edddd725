using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Rebuilds one shard's log from its records. While all batches are readable, there is a single run of entries. After an
/// unreadable batch, records that do not connect to the known entries start an island (a disconnected run), and the rows of later
/// batches determine which island the log continued from. The end of the log according to the batches is tracked separately from
/// the entries that were found.
/// </summary>
internal sealed class ReplayedShard
{
    private readonly List<EntrySlots> _islands = [];
    private bool _seen;
    private LogIndex _relocateNext;

    /// <summary>Gets the latest state of the shard that the batches record.</summary>
    public ShardRow Recorded { get; private set; }

    /// <summary>Gets the entries that the node may use. Set by <see cref="Finish"/>.</summary>
    public EntrySlots Slots { get; private set; } = new();

    /// <summary>
    /// Gets the vote floor: the end of the entries that the batches record but that are missing, or an earlier floor that the log
    /// has not reached yet.
    /// </summary>
    public LogPosition Floor { get; private set; }

    /// <summary>Gets whether this scan found that required entries are lost.</summary>
    public bool IsCorrupt { get; private set; }

    /// <summary>Gets the row that the next batch will record for the shard.</summary>
    public ShardRow Row => new(Slots.Base, Slots.Last, Floor);

    /// <summary>Applies a batch's row, which describes the shard before that batch.</summary>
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

    /// <summary>Starts a run, whose entries are then passed to <see cref="Add"/>.</summary>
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

    /// <summary>Applies a record whose entries cannot be read.</summary>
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

    /// <summary>Determines which entries the node has and which are missing.</summary>
    public void Finish()
    {
        LogPosition released = Recorded.Released;
        bool complete = Slots.Last == Recorded.Last && Slots.Base.Index <= released.Index && released.Index <= Slots.Last.Index;
        Floor = Recorded.Floor;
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
    /// Truncates the newest run that contains the position after that position. If no run contains it, starts an island there.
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
