using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>The leader's replication state for one follower or learner.</summary>
internal sealed class Progress(MemberInfo member, LogIndex next)
{
    private readonly Queue<(LogIndex Last, long Bytes)> _inflight = new();
    private LogIndex _waitedFor;
    private LogIndex _matchAtBeat;
    private bool _probingAtBeat;

    public NodeId Id { get; } = member.Id;

    public Incarnation Incarnation { get; } = member.Incarnation;

    public ProgressState State { get; private set; } = ProgressState.Probe;

    /// <summary>The last index through which the peer's log is known to be durable and to match the leader's.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The index of the next entry to send.</summary>
    public LogIndex Next { get; private set; } = next;

    /// <summary>The highest commit index that was sent to the peer.</summary>
    public LogIndex SentCommit { get; set; }

    /// <summary>
    /// While probing, whether an Append is in flight. The next one is sent after its reply or the next heartbeat.
    /// </summary>
    public bool ProbeSent { get; set; }

    /// <summary>
    /// Whether the next entries must first be loaded from the leader's disk. The next heartbeat reply triggers a retry.
    /// </summary>
    public bool AwaitsDisk { get; set; }

    /// <summary>The latest heartbeat round that the peer has acknowledged, which is used to confirm linearizable reads.</summary>
    public ulong Round { get; private set; }

    /// <summary>Whether the peer has responded since the leader last checked that it still has a quorum.</summary>
    public bool Active { get; set; }

    /// <summary>Whether the peer last reported stalled log writes.</summary>
    public bool IsLogStalled { get; set; }

    /// <summary>
    /// Whether the peer last reported that it should not become leader, because its disk is full or it is stalled in applying
    /// entries.
    /// </summary>
    public bool IsUnfit { get; set; }

    /// <summary>
    /// Whether the peer's disk is full. Peers do not report this directly, so it is inferred when one reply shows a peer unfit to
    /// lead although its apply loop is not stalled, which the peer decides by its own election timeout.
    /// </summary>
    public bool IsFull { get; set; }

    /// <summary>Whether the peer requested a checkpoint in its last heartbeat reply.</summary>
    public bool WantsCheckpoint { get; set; }

    /// <summary>How long the peer's apply loop had been stalled, according to its last report.</summary>
    public long ApplyStuckMs { get; private set; }

    /// <summary>The monotonic time at which the peer last reported <see cref="ApplyStuckMs"/>, or -1 if it never has.</summary>
    public long ApplyReportedMs { get; private set; } = -1;

    /// <summary>
    /// Whether the messages in flight went unacknowledged between the last two heartbeats, which suggests that they were lost.
    /// </summary>
    public bool Stalled { get; set; }

    /// <summary>The monotonic time of the last reply, or -1 before the first one.</summary>
    public long LastHeardMs { get; private set; } = -1;

    /// <summary>The time at which the peer last stored a new entry, or -1 if it has not.</summary>
    public long StoredMs { get; private set; } = -1;

    /// <summary>
    /// The time since which the peer has stored more entries than the leader while the leader stored none, or null if the peer
    /// is not ahead.
    /// </summary>
    public long? AheadSinceMs { get; set; }

    /// <summary>The total size of the entries that were sent but not yet acknowledged.</summary>
    public long InflightBytes { get; private set; }

    public bool WindowFull(RaftOptions options) =>
        InflightBytes >= options.MaxInflightBytes || _inflight.Count >= options.MaxInflightMessages;

    public void RecordReply(ulong round, long nowMs)
    {
        Active = true;
        LastHeardMs = nowMs;
        if (round > Round)
            Round = round;
    }

    public void RecordApplyStall(long stuckMs, long nowMs)
    {
        ApplyStuckMs = stuckMs;
        ApplyReportedMs = nowMs;
    }

    /// <summary>
    /// Called for each heartbeat. Sets <see cref="Stalled"/> if the messages that were in flight at the previous heartbeat are
    /// still unacknowledged.
    /// </summary>
    public void OnHeartbeat()
    {
        bool probing = State == ProgressState.Probe && ProbeSent;
        bool silent = State == ProgressState.Replicate && _waitedFor > Match && _matchAtBeat == Match;
        Stalled = silent || (probing && _probingAtBeat);
        _probingAtBeat = probing;
        _waitedFor = Next.Previous;
        _matchAtBeat = Match;
    }

    /// <summary>Records that the entries through <paramref name="last"/> were sent.</summary>
    public void Sent(LogIndex last, long bytes)
    {
        if (State == ProgressState.Replicate)
        {
            Next = last.Next;
            _inflight.Enqueue((last, bytes));
            InflightBytes += bytes;
        }
        else
        {
            ProbeSent = true;
        }
    }

    /// <summary>
    /// Records that the peer has durably stored the log through <paramref name="match"/>. Returns false if this changes nothing.
    /// </summary>
    public bool Acknowledge(LogIndex match, LogIndex firstSendable, long nowMs)
    {
        bool advanced = match > Match;
        if (advanced)
        {
            Match = match;
            StoredMs = nowMs;
        }

        switch (State)
        {
            case ProgressState.Probe when match >= Next.Previous:
            case ProgressState.Checkpoint when Match.Next >= firstSendable:
                BecomeReplicate();
                return true;
            case ProgressState.Replicate:
                while (_inflight.TryPeek(out (LogIndex Last, long Bytes) oldest) && oldest.Last <= match)
                {
                    InflightBytes -= oldest.Bytes;
                    _inflight.Dequeue();
                }

                Next = LogIndex.Max(Next, Match.Next);
                return advanced;
            default:
                return advanced;
        }
    }

    /// <summary>
    /// Handles a rejected Append whose preceding entry was <paramref name="rejected"/>. <paramref name="possibleMatch"/> is the
    /// last entry that may match. Returns false if the rejection is stale.
    /// </summary>
    /// <remarks>
    /// A peer that rejects a probe for entries that it once acknowledged has lost them to corruption. Its match index then moves
    /// back, but the commit index does not.
    /// </remarks>
    public bool HandleRejection(LogIndex rejected, LogIndex possibleMatch)
    {
        switch (State)
        {
            case ProgressState.Replicate when rejected >= Match && rejected < Next:
                BecomeProbe(Match.Next);
                return true;
            case ProgressState.Probe when rejected == Next.Previous && rejected.Value > 0:
                Next = LogIndex.Max(LogIndex.Min(possibleMatch.Next, rejected), new LogIndex(1));
                _probingAtBeat = false;
                Match = LogIndex.Min(Match, Next.Previous);
                ProbeSent = false;
                return true;
            default:
                return false;
        }
    }

    public void BecomeProbe(LogIndex next)
    {
        State = ProgressState.Probe;
        Next = next;
        ProbeSent = false;
        ClearWindow();
    }

    public void BecomeCheckpoint()
    {
        State = ProgressState.Checkpoint;
        ClearWindow();
    }

    private void BecomeReplicate()
    {
        State = ProgressState.Replicate;
        Next = Match.Next;
        ProbeSent = false;
        ClearWindow();
    }

    private void ClearWindow()
    {
        _inflight.Clear();
        InflightBytes = 0;
    }

    public PeerProgress Describe(bool isLearner) =>
        new(Id, Incarnation, Match, Next, State, LastHeardMs, isLearner, InflightBytes, IsLogStalled || IsUnfit);
}
