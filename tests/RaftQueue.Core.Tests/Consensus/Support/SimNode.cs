using RaftQueue.Primitives;

namespace RaftQueue.Consensus.Tests.Support;

/// <summary>One node of a simulated cluster: a Raft core, its disk, and the minimal runtime logic that connects them.</summary>
internal sealed class SimNode(ISimWorld cluster, MemberInfo info, int electionTimeoutMs = 300)
{
    private long _nextContext;

    public NodeId Id => Info.Id;

    public MemberInfo Info { get; private set; } = info;

    public SimDisk Disk { get; private set; } = new();

    /// <summary>Gets the Raft core, or null while the process is down.</summary>
    public RaftNode? Core { get; private set; }

    /// <summary>
    /// Gets the pending reads, each with the highest index that was committed on any node when the read was requested.
    /// </summary>
    public Dictionary<ulong, LogIndex> Reads { get; } = [];

    /// <summary>
    /// Gets or sets the last log position that the node lost to corruption, which restricts its voting until it has recovered the
    /// entries. Null if its log is intact.
    /// </summary>
    public (Term Term, LogIndex Index)? VoteFloor { get; set; }

    /// <summary>
    /// Gets or sets the index up to which the entries that this node committed have been checked against those committed by the
    /// rest of the cluster.
    /// </summary>
    public LogIndex Checked { get; set; }

    /// <summary>Gets or sets the option of the next start. With 0, the node leads like release 1.1.</summary>
    public ulong NewFoundingId { get; set; }

    public void Start()
    {
        var options = new RaftOptions
        {
            Self = Id,
            SelfIncarnation = Info.Incarnation,
            Shard = Entries.Shard,
            ElectionTimeoutMs = electionTimeoutMs,
            MaxAppendBytes = 400,
            MaxInflightBytes = 1200,
            MaxInflightMessages = 6,
            NewFoundingId = NewFoundingId,
        };
        var start = new RaftStart
        {
            HardState = Disk.DurableHardState,
            CheckpointIndex = Disk.CheckpointIndex,
            CheckpointTerm = Disk.CheckpointTerm,
            CheckpointMembership = Disk.CheckpointMembership,
            VoteFloor = VoteFloor,
        };
        Core = new RaftNode(options, start, Disk, cluster.Random, cluster.NowMs);
        Checked = Core.CommitIndex;
        cluster.Trace?.Invoke($"start {Show.Text(this, Core)}");
        if (Disk.Bootstrap is { } initial)
            Core.Bootstrap(initial, cluster.NowMs);
        Drain();
    }

    public void Crash()
    {
        cluster.Trace?.Invoke($"crash {Id}");
        Core = null;
        Reads.Clear();
        Disk.Crash(cluster.Random);
    }

    /// <summary>
    /// Deletes the data directory and starts an empty node with a new incarnation, the id that distinguishes it from the node
    /// before the wipe.
    /// </summary>
    public void Wipe(Incarnation fresh)
    {
        cluster.Trace?.Invoke($"wipe {Id}");
        Core = null;
        Reads.Clear();
        Disk = new SimDisk();
        Info = Info with { Incarnation = fresh };
        Start();
    }

    public void Bootstrap(MembershipRecord initial)
    {
        Disk.Bootstrap = initial;
        Core?.Bootstrap(initial, cluster.NowMs);
    }

    public void Sync(int writes)
    {
        (HardState? state, (LogIndex Index, Term Term)? log) = Disk.Sync(writes);
        if (state is { } saved)
            Core?.HardStatePersisted(saved, cluster.NowMs);
        if (log is { } end)
            Core?.Persisted(end.Index, end.Term, cluster.NowMs);
    }

    public void RequestRead()
    {
        ulong context = (ulong)++_nextContext;
        Reads[context] = cluster.Checks.HighestCommitted;
        Core?.RequestRead(context, cluster.NowMs);
    }

    public bool Propose(ulong payload, int extraBytes, bool awaitedElsewhere = true)
    {
        if (Core is not { Role: Role.Leader } core)
            return false;
        LogEntry entry = Entries.Job(core.Term.Value, core.LastIndex.Value + 1, payload, extraBytes);
        return core.Propose(entry, cluster.NowMs, awaitedElsewhere) == ProposeResult.Accepted;
    }

    /// <summary>
    /// Takes a checkpoint of the entries that are committed and locally durable, and discards older entries from the log.
    /// </summary>
    public void TakeCheckpoint()
    {
        if (Core is not { } core)
            return;
        Drain();
        LogIndex index = LogIndex.Min(core.CommitIndex, core.DurableIndex);
        if (index <= Disk.CheckpointIndex || Disk.TermAt(index) is not { } term)
            return;
        MembershipRecord? membership = cluster.Checks.MembershipAt(index);
        Assert.NotNull(membership);
        Disk.SaveCheckpoint(index, term, membership);
        core.Compacted(index, term, membership);
        Disk.Release(index - cluster.Random.NextBelow(4));
    }

    /// <summary>
    /// Installs a checkpoint from a peer, optionally crashing between the file's rename and the restart of the log.
    /// </summary>
    public void Receive(LogIndex index, Term term, MembershipRecord membership, bool crashInside)
    {
        if (Core is not { } core || index <= core.CommitIndex)
            return;
        Drain();
        Disk.SaveCheckpoint(index, term, membership);
        if (crashInside)
        {
            Crash();
            return;
        }

        core.InstallCheckpoint(index, term, membership, cluster.NowMs);
        Checked = LogIndex.Max(Checked, index);
        Drain();
    }

    /// <summary>
    /// Carries out the actions that the Raft core has requested, such as disk writes and messages, as a real node does after each
    /// batch of inputs.
    /// </summary>
    public void Drain()
    {
        if (Core is not { } core)
            return;
        do
        {
            TakeEffects(core);
        } while (ProposeRequiredEntry(core));

        cluster.Trace?.Invoke("  " + Show.Text(this, core));
        cluster.Checks.AfterDrain(this, core);
    }

    private void TakeEffects(RaftNode core)
    {
        Effects effects = core.Effects;
        if (effects.HardStateToSave is { } state)
            Disk.Save(state);
        if (effects.LogFloor is { } floor)
            VoteFloor = floor;
        if (effects.LogRestart is { } restart)
            Disk.RestartAt(restart.Index, restart.Term);
        if (effects.EntriesToWrite.Count > 0)
        {
            cluster.Checks.Written(effects.EntriesToWrite, Disk);
            Disk.Append(effects.EntriesToWrite);
        }

        foreach (Message message in effects.Messages)
        {
            cluster.Checks.MessageSent(this, core, message);
            cluster.Send(this, message);
        }

        foreach (ReadResult read in effects.Reads)
            cluster.Checks.ReadResolved(this, read);
        if (effects.Checkpoint is { } needed)
            cluster.Fetch(this, needed);
        effects.Clear();
    }

    private bool ProposeRequiredEntry(RaftNode core)
    {
        if (core.IsTransferring)
            return false;
        if (core.WantsMembership is { } wanted)
        {
            return core.Propose(LogEntry.ForMembership(Entries.Shard, core.Term, core.LastIndex.Next, 0, wanted), cluster.NowMs)
                == ProposeResult.Accepted;
        }

        return core.WantsTermStart
            && core.Propose(LogEntry.TermStart(Entries.Shard, core.Term, core.LastIndex.Next, 0), cluster.NowMs)
                == ProposeResult.Accepted;
    }
}
