using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The actions that a Raft node needs its runtime to perform, such as sending messages and writing entries, accumulated since the
/// last <see cref="Clear"/>. The object is reused: after each batch of inputs the runtime drains and clears it. The hard state,
/// the log restart and the entries must be handled first, in that order, and written to one write-ahead log.
/// </summary>
public sealed class Effects
{
    /// <summary>Messages to send now. A message that depends on durable state is only added once that state is durable.</summary>
    public List<Message> Messages { get; } = [];

    /// <summary>
    /// The latest hard state to persist, or null. The runtime confirms it with <c>RaftNode.HardStatePersisted</c>.
    /// </summary>
    public HardState? HardStateToSave { get; internal set; }

    /// <summary>Contiguous entries to persist. The first one supersedes all stored entries at or after its index.</summary>
    public List<LogEntry> EntriesToWrite { get; } = [];

    public bool CommitAdvanced { get; internal set; }

    /// <summary>The results of <c>RaftNode.RequestRead</c> calls that have been granted or rejected.</summary>
    public List<ReadResult> Reads { get; } = [];

    /// <summary>Whether the role, term or leader changed.</summary>
    public bool RoleChanged { get; internal set; }

    /// <summary>Why this node began an election, or null if it did not. Accompanies <see cref="RoleChanged"/>.</summary>
    public string? ElectionReason { get; internal set; }

    /// <summary>Why this node gave up its leadership, or null if it did not. Accompanies <see cref="RoleChanged"/>.</summary>
    public string? StepDownReason { get; internal set; }

    /// <summary>
    /// Whether the effective membership (the latest one in the log) changed. The runtime must then update its connections, and
    /// the incarnation (data directory id) that it expects from each peer.
    /// </summary>
    public bool MembershipChanged { get; internal set; }

    /// <summary>
    /// A checkpoint that this node must fetch to catch up, or null. If the leader offers several before the runtime reads this
    /// value, only the latest is kept.
    /// </summary>
    public CheckpointNeeded? Checkpoint { get; internal set; }

    /// <summary>
    /// If set, the runtime must discard the stored log and restart it after this entry, before it appends
    /// <see cref="EntriesToWrite"/>. This happens when the stored log does not continue from the checkpoint, because the
    /// checkpoint was received from a peer or a crash interrupted its installation.
    /// </summary>
    public (LogIndex Index, Term Term)? LogRestart { get; internal set; }

    /// <summary>
    /// The last entry of a log that was discarded at startup, set together with <see cref="LogRestart"/>. This node must not vote
    /// for a candidate that lacks the discarded entries, even after another restart, so the runtime must store this value as
    /// durably as the log restart and keep it until the log reaches that entry again.
    /// </summary>
    public (Term Term, LogIndex Index)? LogFloor { get; internal set; }

    public bool IsEmpty =>
        Messages.Count == 0
        && HardStateToSave is null
        && EntriesToWrite.Count == 0
        && !CommitAdvanced
        && Reads.Count == 0
        && !RoleChanged
        && !MembershipChanged
        && Checkpoint is null
        && LogRestart is null;

    /// <summary>
    /// The number of times that the runtime has processed and cleared these effects. A message that was added when this number
    /// was lower has already been sent.
    /// </summary>
    internal ulong Generation { get; private set; }

    /// <summary>Resets the effects after the runtime has drained them.</summary>
    public void Clear()
    {
        Messages.Clear();
        HardStateToSave = null;
        EntriesToWrite.Clear();
        CommitAdvanced = false;
        Reads.Clear();
        RoleChanged = false;
        ElectionReason = null;
        StepDownReason = null;
        MembershipChanged = false;
        Checkpoint = null;
        LogRestart = null;
        LogFloor = null;
        Generation++;
    }

    /// <summary>Adds an entry to write. Pending entries at or after its index are superseded and never written.</summary>
    internal void Write(LogEntry entry)
    {
        if (EntriesToWrite.Count > 0 && entry.Index <= EntriesToWrite[^1].Index)
        {
            long keep = entry.Index - EntriesToWrite[0].Index;
            if (keep <= 0)
                EntriesToWrite.Clear();
            else
                EntriesToWrite.RemoveRange((int)keep, EntriesToWrite.Count - (int)keep);
        }

        Invariant.That(
            EntriesToWrite.Count == 0 || EntriesToWrite[^1].Index.Next == entry.Index,
            "entries to write are contiguous"
        );
        EntriesToWrite.Add(entry);
    }
}
