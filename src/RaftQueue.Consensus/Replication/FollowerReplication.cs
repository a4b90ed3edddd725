using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The follower's side of replication. It accepts entries from the current leader, and acknowledges only entries that are known
/// to match the leader's log and are durable on this node.
/// </summary>
internal sealed class FollowerReplication(NodeState state, Messages messages)
{
    private NodeId _leader;
    private LogIndex _matching;
    private LogIndex _acknowledged;
    private LogIndex _leaderCommit;
    private ulong _round;

    /// <summary>The commit index reported by the current leader, or zero before its first message.</summary>
    public LogIndex LeaderCommit => _leaderCommit;

    /// <summary>Resets the state for a new term, because nothing is known about the new leader's log.</summary>
    public void TermStarted()
    {
        _leader = NodeId.None;
        _matching = LogIndex.Zero;
        _acknowledged = LogIndex.Zero;
        _leaderCommit = LogIndex.Zero;
        _round = 0;
    }

    public void HandleAppend(Message message)
    {
        TrackLeader(message);
        if (!IsWellFormed(message))
            return;
        LogIndex previous = message.Index;
        bool matches = previous < state.CommitIndex || state.Log.TermAt(previous) == message.LogTerm;
        if (!matches)
        {
            Reject(message);
            return;
        }

        if (!TryAppendEntries(message.Entries))
            return;
        AdvanceMatch(LogIndex.Max(previous + message.Entries.Count, state.CommitIndex));
        if (previous + message.Entries.Count <= state.Log.Durable)
            Acknowledge();
    }

    public void HandleHeartbeat(Message message)
    {
        TrackLeader(message);
        bool matches = message.Index <= state.CommitIndex || state.Log.TermAt(message.Index) == message.LogTerm;
        if (matches)
            AdvanceMatch(message.Index);
        else
            Reject(message);
        if (message.Context > 0)
            messages.HeartbeatReply(message.From, message.Context);
    }

    public void HandleCheckpointOffer(Message message)
    {
        TrackLeader(message);
        bool held = message.Index <= state.CommitIndex || state.Log.TermAt(message.Index) == message.LogTerm;
        if (held)
        {
            AdvanceMatch(LogIndex.Max(message.Index, state.CommitIndex));
            if (message.Index <= state.Log.Durable)
                Acknowledge();
            return;
        }

        CheckpointNeeded? requested = state.Effects.Checkpoint;
        if (requested is null || requested.Value.From != message.From || requested.Value.Index < message.Index)
        {
            state.Effects.Checkpoint = new CheckpointNeeded(message.From, message.Index);
        }
    }

    /// <summary>Called when more of the local log is durable. Acknowledges the entries that were waiting for that.</summary>
    public void Persisted()
    {
        if (!_leader.IsNone && LogIndex.Min(_matching, state.Log.Durable) > _acknowledged)
            Acknowledge();
    }

    /// <summary>
    /// Called after a checkpoint is installed. The entries that it covers are committed, so they match the leader's log.
    /// </summary>
    public void CheckpointInstalled(LogIndex index)
    {
        if (_leader.IsNone)
            return;
        AdvanceMatch(index);
        Acknowledge();
    }

    private void TrackLeader(Message message)
    {
        Invariant.That(_leader.IsNone || _leader == message.From, "a term has at most one leader");
        _leader = message.From;
        if (message.Context > _round)
            _round = message.Context;
        _leaderCommit = LogIndex.Max(_leaderCommit, message.Commit);
    }

    private void AdvanceMatch(LogIndex index)
    {
        _matching = LogIndex.Max(_matching, index);
        Commit();
    }

    private void Commit() => state.Commit(LogIndex.Min(_leaderCommit, _matching));

    private void Acknowledge()
    {
        LogIndex match = LogIndex.Min(_matching, state.Log.Durable);
        _acknowledged = LogIndex.Max(_acknowledged, match);
        messages.AppendReply(_leader, match, _round);
    }

    /// <summary>
    /// Appends entries, skipping those already present and overwriting only from the first conflict. Returns false if an earlier
    /// overwrite is not durable yet; the leader then resends the entries.
    /// </summary>
    private bool TryAppendEntries(IReadOnlyList<LogEntry> entries)
    {
        bool appending = false;
        foreach (LogEntry entry in entries)
        {
            if (!appending)
            {
                if (entry.Index <= state.CommitIndex || state.Log.TermAt(entry.Index) == entry.Term)
                    continue;
                if (entry.Index <= state.Log.LastIndex && !state.Log.MayTruncate)
                    return false;
                Invariant.That(entry.Index > _matching, "entries that match the current leader are not overwritten in its term");
                appending = true;
            }

            state.Append(entry);
        }

        return true;
    }

    /// <summary>
    /// Rejects a message with a hint at where the logs may still match, skipping a term at a time (Raft thesis 3.5, last
    /// paragraph).
    /// </summary>
    private void Reject(Message message)
    {
        Invariant.That(message.Index > state.CommitIndex, "committed entries are in the log of every later leader");
        LogIndex before = LogIndex.Min(message.Index.Previous, state.Log.LastIndex);
        LogIndex hint = state.Log.LastPossibleMatch(before, message.LogTerm, state.CommitIndex);
        Term? term = state.Log.TermAt(hint);
        Invariant.That(term is not null, "the term at or above the commit index is known");
        messages.AppendRejection(message.From, message.Index, hint, term.Value, _round);
    }

    private bool IsWellFormed(Message message)
    {
        LogIndex at = message.Index;
        Term term = message.LogTerm;
        if (at.Value < 0 || term > message.Term)
            return false;
        foreach (LogEntry entry in message.Entries)
        {
            at = at.Next;
            if (entry.Index != at || entry.Header.Shard != state.Options.Shard)
                return false;
            if (entry.Term < term || entry.Term > message.Term)
                return false;
            term = entry.Term;
        }

        return true;
    }
}
