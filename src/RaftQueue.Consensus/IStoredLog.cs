using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Read access to the entries that were written through <see cref="Effects.EntriesToWrite"/>. It is implemented by the
/// write-ahead log and called on the replica loop. An entry is visible as soon as it is submitted, even before it is durable.
/// </summary>
public interface IStoredLog
{
    /// <summary>
    /// The index of the first readable entry. Earlier entries have been released (discarded) because a checkpoint covers them.
    /// </summary>
    LogIndex FirstIndex { get; }

    /// <summary>
    /// The index of the last entry that is written or queued for writing, or of the last released entry if the log is empty.
    /// </summary>
    LogIndex LastIndex { get; }

    /// <summary>
    /// Returns the term of a stored entry, or of the last entry that was discarded because a checkpoint covers it. Returns null
    /// for any other index.
    /// </summary>
    Term? TermAt(LogIndex index);

    /// <summary>
    /// Adds the entries from <paramref name="from"/> through <paramref name="to"/> to <paramref name="into"/>. Stops before
    /// exceeding <paramref name="maxBytes"/>, but reads at least one entry if possible. Returns the number of entries, or 0 if
    /// <paramref name="from"/> is not available.
    /// </summary>
    int Read(LogIndex from, LogIndex to, long maxBytes, List<LogEntry> into);

    /// <summary>
    /// A non-blocking version of <see cref="Read"/> for the replica loop. It returns only the entries that are in memory and
    /// starts loading the rest. A caller that gets too few entries retries on the next heartbeat.
    /// </summary>
    int ReadNow(LogIndex from, LogIndex to, long maxBytes, List<LogEntry> into) => Read(from, to, maxBytes, into);
}
