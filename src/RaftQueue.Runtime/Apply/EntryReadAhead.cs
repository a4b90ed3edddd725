using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A read-ahead buffer of committed entries that have not been applied yet. Used on the apply loop.</summary>
internal sealed class EntryReadAhead(IStoredLog log)
{
    private const long ReadBytes = 512 * 1024;

    private readonly List<LogEntry> _entries = [];
    private int _next;

    /// <summary>
    /// Ensures that entry <paramref name="next"/> is buffered, reading up to <paramref name="committed"/> if necessary. Returns
    /// false if the log does not contain it.
    /// </summary>
    public bool TryRead(LogIndex next, LogIndex committed)
    {
        if (_next < _entries.Count && _entries[_next].Index == next)
            return true;
        Reset();
        return log.Read(next, committed, ReadBytes, _entries) > 0;
    }

    /// <summary>Returns the next entry, or null if it is above <paramref name="committed"/> or has not been read yet.</summary>
    public LogEntry? Take(LogIndex committed)
    {
        if (_next == _entries.Count || _entries[_next].Index > committed)
            return null;
        LogEntry entry = _entries[_next++];
        if (_next == _entries.Count)
            Reset(); // drop the reference, because the entry may be large and the shard may now stay idle
        return entry;
    }

    private void Reset()
    {
        _entries.Clear();
        _next = 0;
    }
}
