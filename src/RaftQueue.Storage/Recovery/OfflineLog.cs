using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Reads the log of a stopped node without modifying it. The log does not record which entries were committed. Not thread-safe.
/// </summary>
public sealed class OfflineLog(IDisk disk, string directory, int shards) : IDisposable
{
    private readonly WalScan _scan = WalScan.Run(disk, WalFormat.WalDirectory(directory), shards);

    /// <summary>Describes each corrupt or missing part of the files. An interrupted last write is not a problem.</summary>
    public IEnumerable<string> Problems =>
        _scan
            .Corruptions.Select(static corruption => corruption.ToString())
            .Append(_scan.Truncation)
            .Append(_scan.Chain.Count == 0 ? $"'{WalFormat.WalDirectory(directory)}' contains no log segments" : null)
            .OfType<string>();

    /// <summary>Returns the index at which a shard's log is known to have ended, even if entries are unreadable.</summary>
    public LogIndex RecordedEnd(ShardId shard) =>
        LogIndex.Max(_scan.Shards[shard.Value].Recorded.Last.Index, _scan.Shards[shard.Value].Floor.Index);

    /// <summary>
    /// Returns the intact entries that follow the entry with this term and index, up to the first one that is missing. The result
    /// is empty if the log does not continue from that entry. Term and index zero select the start of the log.
    /// </summary>
    public IEnumerable<LogEntry> EntriesAfter(ShardId shard, Term term, LogIndex index)
    {
        var start = new LogPosition(term, index);
        if (_scan.Shards[shard.Value].Ranges.LastOrDefault(range => range.Contains(start)) is not { } slots)
            yield break;
        var files = _scan.Chain.ToDictionary(static segment => segment.Sequence);
        for (index = index.Next; slots.Holds(index); index = index.Next)
        {
            EntrySlot slot = slots.At(index);
            byte[] bytes = files[slot.Position.Segment].Reader.Get(slot.Position.Offset, slot.Bytes).ToArray();
            if (!LogEntry.TryParse(bytes, out LogEntry? entry))
                yield break;
            yield return entry;
        }
    }

    public void Dispose() => _scan.Dispose();
}
