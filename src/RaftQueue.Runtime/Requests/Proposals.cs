using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// What waits on the leader of one shard to become an entry: all of it goes into the next. Belongs to the replica loop.
/// </summary>
internal sealed class Proposals(ShardReplica replica, NodeShared node)
{
    private const long MaxWaitingBytes = 32L * 1024 * 1024;

    /// <summary>Segments of the log, 64 MiB each, that are not covered by checkpoints yet; with more, new work waits for those to come.</summary>
    private const int MostPinnedSegments = 12;

    /// <summary>
    /// For so long what is short waits while an entry is on its way to the majority, and then goes together: an entry costs every node about the same,
    /// whatever is in it.
    /// </summary>
    private const long GatherMicroseconds = 5_000;

    private const long MostGatheredBytes = 64 * 1024;

    /// <summary>Of other nodes' users, above which new work is refused.</summary>
    public const int MaxWaitingCommands = 65_536;

    private readonly List<WaitingCommand> _waiting = [];
    private long _waitingBytes;
    private long _proposedAt; // monotonic microseconds
    private long _gathersUntil;

    /// <summary>Any thread: as of the loop's last turn, a short command would wait for a commit, or until then; 0 when it would not wait.</summary>
    public long GathersUntilMicroseconds => Volatile.Read(ref _gathersUntil);

    public bool IsEmpty => _waiting.Count == 0;

    public int Count => _waiting.Count;

    /// <summary>One of this node's own requests.</summary>
    public void Add(PendingRequest request) =>
        Add(new WaitingCommand(request.Type, node.Incarnation, node.Self, request.Number, request.Body, request));

    /// <summary>A command that the leader itself has to say: a tick, a checkpoint position, settings.</summary>
    public void AddOwn(CommandType type, ReadOnlyMemory<byte> body) =>
        Add(new WaitingCommand(type, node.Incarnation, node.Self, node.NextRequestNumber(), body, null));

    /// <summary>A waiting lease request that can be granted now.</summary>
    public void Add(LeaseWaiter lease) =>
        Add(new WaitingCommand(CommandType.Lease, lease.Origin, lease.OriginNode, lease.Number, lease.Body, null));

    /// <summary>Command frames that another node's users asked for. <paramref name="payload"/> is kept and may be written to: nothing else reads it.</summary>
    public void AddForwarded(NodeId from, ReadOnlyMemory<byte> payload)
    {
        ReadOnlySpan<byte> rest = payload.Span;
        bool leads = replica.Raft.Role == Role.Leader && !replica.CannotServe;
        int position = 0;
        while (CommandFrame.TryTake(ref rest, out CommandFrame frame))
        {
            var type = (CommandType)frame.Type;
            NotAppliedReason reason = leads ? WhyRefused(type) : NotAppliedReason.NoLeader;
            ReadOnlyMemory<byte> body = payload.Slice(position + CommandFrame.HeaderSize, frame.Body.Length);
            bool isAlone = position == 0 && rest.IsEmpty;
            position += frame.Size;
            if (frame.Type < CommandFrame.FirstJobType) continue;
            if (reason is NotAppliedReason.None)
                Add(new WaitingCommand(type, frame.Origin, from, frame.RequestNumber, body, null) { IsAlone = isAlone });
            else Reject(from, reason, frame.RequestNumber);
        }
    }

    /// <summary>When what is gathered is proposed, should the entry before it take long; monotonic microseconds.</summary>
    public long NextDeadline(long nowMicroseconds) => _waiting.Count > 0 && Gathers(nowMicroseconds) ? _proposedAt + GatherMicroseconds : long.MaxValue;

    /// <summary>At the end of a turn. True when commands were gathered before it and are not any more.</summary>
    public bool PublishGathering(long nowMicroseconds)
    {
        long until = replica.Raft.Role == Role.Leader && Gathers(nowMicroseconds) ? _proposedAt + GatherMicroseconds : 0;
        return Interlocked.Exchange(ref _gathersUntil, until) != 0 && until == 0;
    }

    private bool Gathers(long nowMicroseconds) =>
        nowMicroseconds < _proposedAt + GatherMicroseconds && _waitingBytes < MostGatheredBytes && replica.Raft.LastIndex > replica.Raft.CommitIndex;

    /// <summary>Builds and proposes entries as far as consensus takes them.</summary>
    public void Flush(long nowMicroseconds)
    {
        if (_waiting.Count == 0 || Gathers(nowMicroseconds)) return;
        DropRefused();
        RaftNode raft = replica.Raft;
        int next = 0;
        while (next < _waiting.Count && raft.TakesCommands)
        {
            int count = EntryBuilder.CountFitting(_waiting, next);
            bool isAwaitedElsewhere = _waiting.FindIndex(next, count, command => command.OriginNode != node.Self) >= 0;
            LogEntry entry = EntryBuilder.Build(
                replica.Shard, raft.Term, raft.LastIndex.Next, replica.NextStampMs(), _waiting, next, count);
            if (raft.Propose(entry, nowMicroseconds / 1000, isAwaitedElsewhere) != ProposeResult.Accepted) break;
            _proposedAt = nowMicroseconds;
            for (int end = next + count; next < end; next++)
            {
                _waitingBytes -= _waiting[next].Size;
                _waiting[next].Local?.Sent(node.Self);
            }
        }

        _waiting.RemoveRange(0, next);
    }

    /// <summary>This node does not lead any more: own requests go back to the router, others to where they came from.</summary>
    public void Drop()
    {
        foreach (WaitingCommand command in _waiting)
        {
            if (command.Local is not null) replica.Router.Return(command.Local);
            else if (command.OriginNode != node.Self && command.Type != CommandType.Lease)
            {
                Reject(command.OriginNode, NotAppliedReason.NoLeader, command.Number);
            }
        }

        _waiting.Clear();
        _waitingBytes = 0;
    }

    /// <summary>Tells a node that a request of its users was not proposed.</summary>
    public void Reject(NodeId to, NotAppliedReason reason, ulong number) =>
        NodeMessageCodec.Send(node, to, replica.Shard, NodeMessageKind.Rejected, (ulong)reason, number);

    /// <summary>Why the log takes no new work, here or at a majority; what finishes work is taken as long as there is a reserve.</summary>
    public NotAppliedReason LogRefuses()
    {
        if (node.IsDiskFull || replica.VotersAreFull) return NotAppliedReason.DiskFull;
        return node.Wal.SegmentsPinnedBy(replica.Shard) > MostPinnedSegments ? NotAppliedReason.Overloaded : NotAppliedReason.None;
    }

    /// <summary>What finishes work is taken when new work is refused: it has as much room again, and that of a full disk's reserve.</summary>
    private NotAppliedReason WhyRefused(CommandType type)
    {
        if (node.StateOutOfSpace) return NotAppliedReason.DiskFull;
        bool finishing = type.IsFinishing();
        if (!finishing && LogRefuses() is not NotAppliedReason.None and var reason) return reason;
        int factor = finishing ? ReplyTable.FinishingFactor : 1;
        bool full = _waitingBytes > ReplyTable.BytesFor(finishing, MaxWaitingBytes) || _waiting.Count > factor * MaxWaitingCommands;
        return full ? NotAppliedReason.Overloaded : NotAppliedReason.None;
    }

    private void DropRefused()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (_waiting[i].Local is not { Refused: true }) continue;
            _waitingBytes -= _waiting[i].Size;
            _waiting.RemoveAt(i);
        }
    }

    private void Add(in WaitingCommand command)
    {
        _waiting.Add(command);
        _waitingBytes += command.Size;
    }
}

/// <summary>A command that waits on the leader for the next entry. <see cref="Local"/> when this node's user asked for it.</summary>
internal readonly record struct WaitingCommand(
    CommandType Type,
    Incarnation Origin,
    NodeId OriginNode,
    ulong Number,
    ReadOnlyMemory<byte> Body,
    PendingRequest? Local)
{
    /// <summary>It came in a message of its own, whose bytes nothing else reads.</summary>
    public bool IsAlone { get; init; }

    public int Size => CommandFrame.HeaderSize + Body.Length;
}
