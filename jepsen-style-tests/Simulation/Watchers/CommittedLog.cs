using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The committed entries of one shard, collected from all nodes, and the time at which each entry was first seen.
/// </summary>
internal sealed class CommittedLog
{
    private readonly List<LogEntry?> _entries = [];
    private readonly Dictionary<(Term Term, LogIndex Index), (LogEntry Entry, long AtMs)> _seen = [];

    // For each term in which anything was committed, the newest entry committed by then.
    private readonly SortedList<long, LogEntry> _lastByTerm = [];

    private readonly SortedList<long, MembershipRecord> _memberships = [];

    public int Count => _entries.Count;

    /// <summary>
    /// The number of committed commands whose idempotency key is stored even if the key table is full: commands such as purges
    /// that free capacity but are unsafe to repeat.
    /// </summary>
    public int UnconditionalKeys { get; private set; }

    /// <summary>The index through which every entry is known.</summary>
    public LogIndex KnownTo
    {
        get
        {
            int gap = _entries.FindIndex(static entry => entry is null);
            return new LogIndex(gap < 0 ? _entries.Count : gap);
        }
    }

    /// <summary>Records that a node has an entry. Returns true if the entry had not been seen on any node before.</summary>
    public bool RecordSeen(LogEntry entry, long nowMs) => _seen.TryAdd((entry.Term, entry.Index), (entry, nowMs));

    /// <summary>Returns an entry that was seen on some node, whether or not it was committed.</summary>
    public LogEntry? Find(Term term, LogIndex index) =>
        _seen.TryGetValue((term, index), out (LogEntry Entry, long AtMs) seen) ? seen.Entry : null;

    /// <summary>Returns the committed entry at an index, or null if none is known.</summary>
    public LogEntry? At(LogIndex index) => _entries.ElementAtOrDefault((int)index.Value - 1);

    /// <summary>Returns the newest entry that was committed in a term before this one.</summary>
    public LogEntry? LastBefore(Term term)
    {
        for (int position = _lastByTerm.Count - 1; position >= 0; position--)
        {
            if (_lastByTerm.Keys[position] < term.Value)
                return _lastByTerm.Values[position];
        }

        return null;
    }

    /// <summary>Returns the newest committed membership at or before an index.</summary>
    public MembershipRecord? MembershipAt(LogIndex index)
    {
        for (int position = _memberships.Count - 1; position >= 0; position--)
        {
            if (_memberships.Keys[position] <= index.Value)
                return _memberships.Values[position];
        }

        return null;
    }

    /// <summary>Records that a node in the given term knows the entry to be committed.</summary>
    public void Add(LogEntry entry, Term term)
    {
        int position = (int)entry.Index.Value - 1;
        while (_entries.Count <= position)
            _entries.Add(null);
        if (_entries[position] is not null)
            return;
        _entries[position] = entry;
        if (entry.Membership is { } membership)
            _memberships[entry.Index.Value] = membership;
        _lastByTerm[term.Value] = entry;
        for (ReadOnlySpan<byte> rest = entry.Commands; CommandFrame.TryTake(ref rest, out CommandFrame frame); )
        {
            var type = (CommandType)frame.Type;
            bool isUnconditional = !type.IsShardMessage() && type.IsAdmittedWhenFull() && !type.IsRepeatable();
            if (isUnconditional && CommandEnvelope.TryRead(frame.Body, out CommandEnvelope envelope) && envelope.HasKey)
                UnconditionalKeys++;
        }
    }

    public IReadOnlyList<ReadOnlyMemory<byte>> To(LogIndex end)
    {
        var entries = new List<ReadOnlyMemory<byte>>((int)end.Value);
        for (int position = 0; position < end.Value; position++)
        {
            LogEntry? entry = position < _entries.Count ? _entries[position] : null;
            Require.That(entry is not null, $"P10: entry {position + 1} was not seen to be committed on any node");
            entries.Add(entry.Bytes);
        }

        return entries;
    }

    public long LagMs(LogIndex index)
    {
        // In a failing run, a response may refer to an index that no node committed.
        if (index.Value > _entries.Count || index.Value < 1 || _entries[(int)index.Value - 1] is not { } entry)
            return 0;
        return Math.Max(0, _seen[(entry.Term, index)].AtMs - entry.Header.TimestampMs);
    }
}
