using System.Buffers.Binary;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The last observed log and state of one replica. The entries that a node starts with are looked up by term and index among
/// those seen earlier, instead of being read from disk, so that the observer does not consume a read error injected for the node.
/// </summary>
internal sealed class ReplicaView
{
    private const int ChecksumOffset = 36;
    private const long ReadBytes = 4 << 20;

    private readonly IStoredLog _stored;
    private readonly Func<Term, LogIndex, LogEntry?> _known;
    private readonly Dictionary<long, Term> _terms = [];
    private readonly List<LogEntry> _read = [];

    public ReplicaView(IStoredLog stored, Func<Term, LogIndex, LogEntry?> known)
    {
        _stored = stored;
        _known = known;
        LastIndex = stored.LastIndex;
        for (LogIndex at = stored.FirstIndex; at <= LastIndex; at = at.Next)
            _terms[at.Value] = stored.TermAt(at) ?? Term.Zero;
        LastTerm = _terms.GetValueOrDefault(LastIndex.Value);
    }

    public LogIndex FirstIndex => _stored.FirstIndex;

    public LogIndex LastIndex { get; private set; }

    public Term LastTerm { get; private set; }

    public Term LeadsTerm { get; set; }

    public LogIndex CommitIndex { get; set; }

    public LogIndex AppliedIndex { get; set; }

    /// <summary>
    /// The memberships against which this leader's commits are checked, each with its log index and voter sets. The list starts
    /// with the one in effect at the last commit or at the start of the term.
    /// </summary>
    public List<(long Index, JointQuorum Halves)> Memberships { get; } = [];

    public static ulong ChecksumOf(LogEntry entry) => BinaryPrimitives.ReadUInt32LittleEndian(entry.Bytes.Span[ChecksumOffset..]);

    /// <summary>
    /// Returns the entry at <c>index</c>, or null if the log does not hold it, for example because a checkpoint replaced it.
    /// </summary>
    public LogEntry? Find(LogIndex index) =>
        index < FirstIndex || !_terms.TryGetValue(index.Value, out Term term) ? null : _known(term, index);

    /// <summary>
    /// Reads the log entries that were appended or overwritten since the last update. <c>changed</c> receives each of them with
    /// the preceding entry, or with null if the preceding entry is no longer known.
    /// </summary>
    public void Update(LogIndex last, Term lastTerm, Action<LogEntry, LogEntry?> changed)
    {
        for (long at = last.Value + 1; at <= LastIndex.Value; at++)
            _terms.Remove(at);

        // Search backward for the newest entry whose term is unchanged since the last observation. By Raft's log matching
        // property, which the caller checks, only later entries can have changed.
        long from = last.Value;
        while (
            from >= _stored.FirstIndex.Value
            && !(_terms.TryGetValue(from, out Term term) && term == _stored.TermAt(new LogIndex(from)))
        )
            from--;
        from = Math.Max(from + 1, _stored.FirstIndex.Value);
        while (from <= last.Value)
        {
            _read.Clear();
            if (_stored.Read(new LogIndex(from), last, ReadBytes, _read) == 0)
                break;
            foreach (LogEntry entry in _read)
            {
                _terms[entry.Index.Value] = entry.Term;
                changed(entry, Find(entry.Index.Previous));
            }

            from = _read[^1].Index.Value + 1;
        }

        LastIndex = last;
        LastTerm = lastTerm;
    }
}
