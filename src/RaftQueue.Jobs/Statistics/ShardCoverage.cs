using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Statistics;

/// <summary>Tracks which entries of a shard's log have been counted, and which this node never saw.</summary>
internal sealed class ShardCoverage
{
    private const int MaxGaps = 64;

    private long _index;
    private long _timeMs;

    public List<Gap> Gaps { get; } = [];

    /// <summary>Returns false for a replayed entry. A newer entry at an old index belongs to a log that was rebuilt.</summary>
    public bool TryCount(LogIndex index, long timeMs)
    {
        if (index.Value <= _index && timeMs <= _timeMs)
            return false;
        (_index, _timeMs) = (index.Value, timeMs);
        return true;
    }

    public void SkipTo(LogIndex index, long timeMs)
    {
        if (index.Value <= _index)
            return;
        if (Gaps.Count == MaxGaps)
        {
            Gaps[1] = Gaps[1] with { FromMs = Gaps[0].FromMs };
            Gaps.RemoveAt(0);
        }

        Gaps.Add(new Gap(_timeMs, timeMs));
        (_index, _timeMs) = (index.Value, timeMs);
    }

    public void Read(BinaryReader reader)
    {
        (_index, _timeMs) = (reader.ReadInt64(), reader.ReadInt64());
        for (int count = reader.ReadInt32(); count > 0; count--)
            Gaps.Add(new Gap(reader.ReadInt64(), reader.ReadInt64()));
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(_index);
        writer.Write(_timeMs);
        writer.Write(Gaps.Count);
        foreach (Gap gap in Gaps)
        {
            writer.Write(gap.FromMs);
            writer.Write(gap.ToMs);
        }
    }
}
