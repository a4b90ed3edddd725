using System.Runtime.InteropServices;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The commands that wait on a shard's leader to be batched into the next entry. Owned by the replica loop.</summary>
internal sealed class Proposals(ShardReplica replica, NodeShared node)
{
    public const long MaxWaitingBytes = 32L * 1024 * 1024;

    /// <summary>
    /// The limit on 64 MiB log segments that are not yet covered by a checkpoint. Above it, new work is held back until
    /// checkpoints catch up.
    /// </summary>
    public const int MaxPinnedSegments = 12;

    /// <summary>
    /// How long small commands are batched while an earlier entry is being replicated. An entry costs every node about the same
    /// regardless of its contents.
    /// </summary>
    private const long MinBatchMicroseconds = 5_000;

    /// <summary>Batches grow when commits are slow, so that the entries in flight fit into every follower's window.</summary>
    private const long EntriesPerCommitTime = 32;

    private const long MaxBatchBytes = 64 * 1024;
    private const int LargeWriteBytes = 64 * 1024; // more than the largest batch of plain acks or extensions

    /// <summary>The number of waiting commands above which new work from other nodes is rejected.</summary>
    public const int MaxWaitingCommands = 65_536;

    private readonly List<WaitingCommand> _waiting = [];
    private long _waitingBytes;
    private long _proposedAt; // monotonic microseconds
    private long _batchDeadline;

    /// <summary>
    /// The monotonic time until which small commands are collected into one entry while the previous entry commits, or 0 if they
    /// are proposed immediately, as of the loop's last iteration. Thread-safe.
    /// </summary>
    public long BatchDeadlineMicroseconds => Volatile.Read(ref _batchDeadline);

    public SharedEntry SharedEntry { get; } = new(replica, node);

    /// <summary>Returns at most this many of the newest waiting commands.</summary>
    public ReadOnlySpan<WaitingCommand> Last(int count) => CollectionsMarshal.AsSpan(_waiting)[Math.Max(0, Count - count)..];

    public bool IsEmpty => _waiting.Count == 0;

    public int Count => _waiting.Count;

    /// <summary>The size of the waiting commands. Other threads may read it and <see cref="Count"/> for monitoring.</summary>
    public long Bytes => _waitingBytes;

    /// <summary>
    /// Returns whether the applied cluster version has this type of command. Any other command would stop every node that applies
    /// it, so it must wait or be rejected.
    /// </summary>
    public bool IsSupported(CommandType type) =>
        type.ExistsIn(Math.Max(replica.Link.Applied.ClusterVersion, ClusterVersions.Oldest));

    public void Add(PendingRequest request) =>
        Add(new WaitingCommand(request.Type, node.Incarnation, node.Self, request.Number, request.Body, request));

    /// <summary>
    /// Adds a command that the leader generates itself, for example to fire due timers, request a checkpoint or replicate its
    /// settings.
    /// </summary>
    public void AddOwn(CommandType type, ReadOnlyMemory<byte> body) => Add(Own(type, body));

    /// <summary>
    /// Whether <see cref="ProposeAlone"/> may be called. It must not overtake a command from <see cref="AddOwn"/>, whose sender
    /// expects that command at the next log index.
    /// </summary>
    public bool CanProposeAlone => replica.Raft.AcceptsCommands && !_waiting.Exists(static command => command.IsOwn);

    /// <summary>
    /// Immediately proposes one of the leader's own commands in a separate entry, ahead of the waiting commands. A full wait list
    /// therefore cannot starve it, and the time to apply the entry is the cost of this command alone.
    /// </summary>
    /// <param name="clusterVersion">The cluster version that the entry introduces, if any.</param>
    public void ProposeAlone(
        CommandType type,
        ReadOnlyMemory<byte> body,
        long nowMicroseconds,
        byte clusterVersion = ClusterVersions.None
    )
    {
        RaftNode raft = replica.Raft;
        List<WaitingCommand> alone = [Own(type, body)];
        LogEntry entry = EntryBuilder.Build(
            replica.Shard,
            raft.Term,
            raft.LastIndex.Next,
            replica.NextStampMs(),
            alone,
            0,
            1,
            clusterVersion
        );
        ProposeResult result = raft.Propose(entry, nowMicroseconds / 1000);
        Invariant.That(result == ProposeResult.Accepted, "a leader that accepts commands appends the entry");
    }

    /// <summary>Queues the command of a waiting lease request to be proposed, now that the request can be granted.</summary>
    public void Add(LeaseWaiter lease) =>
        Add(new WaitingCommand(CommandType.Lease, lease.Origin, lease.OriginNode, lease.Number, lease.Body, null));

    /// <summary>
    /// Adds the command frames that another node forwarded. Takes ownership of <paramref name="payload"/> and may modify it.
    /// </summary>
    public void AddForwarded(NodeId from, ReadOnlyMemory<byte> payload)
    {
        ReadOnlySpan<byte> rest = payload.Span;
        bool leads = replica.Raft.Role == Role.Leader && !replica.CannotServe;
        int position = 0;
        int countBefore = Count;
        while (CommandFrame.TryTake(ref rest, out CommandFrame frame))
        {
            var type = (CommandType)frame.Type;
            NotAppliedReason reason = leads && IsSupported(type) ? RejectionReason(type) : NotAppliedReason.NoLeader;
            ReadOnlyMemory<byte> body = payload.Slice(position + CommandFrame.HeaderSize, frame.Body.Length);
            bool isAlone = position == 0 && rest.IsEmpty;
            position += frame.Size;
            if (frame.Type < CommandFrame.FirstJobType)
                continue;
            if (type == CommandType.Lease && leads)
            {
                if (replica.Loop.IncarnationOf(from) == frame.Origin)
                    SharedEntry.AddLease(from, frame.Origin, frame.RequestNumber, body, Count - countBefore);
            }
            else if (reason is NotAppliedReason.None)
                Add(new WaitingCommand(type, frame.Origin, from, frame.RequestNumber, body, null) { IsAlone = isAlone });
            else
                Reject(from, reason, frame.RequestNumber);
        }
    }

    /// <summary>
    /// Returns the monotonic time, in microseconds, at which the waiting commands must be proposed even if the previous entry has
    /// not been committed yet.
    /// </summary>
    public long NextDeadline(long nowMicroseconds) =>
        _waiting.Count == 0 ? long.MaxValue
        : IsBatching(nowMicroseconds) ? _proposedAt + BatchMicroseconds
        : nowMicroseconds < SharedEntry.OpenUntilMicroseconds ? SharedEntry.OpenUntilMicroseconds
        : long.MaxValue;

    /// <summary>
    /// Makes the time until which the leader collects commands for the next entry visible to other threads. Called at the end of
    /// a loop iteration. Returns true if the leader has just stopped collecting.
    /// </summary>
    public bool PublishBatchDeadline(long nowMicroseconds)
    {
        long until = replica.Raft.Role == Role.Leader && IsBatching(nowMicroseconds) ? _proposedAt + BatchMicroseconds : 0;
        return Interlocked.Exchange(ref _batchDeadline, until) != 0 && until == 0;
    }

    private long BatchMicroseconds =>
        Math.Max(MinBatchMicroseconds, replica.Raft.CommitTimes.MinMs * 1000 / EntriesPerCommitTime);

    private bool IsBatching(long nowMicroseconds) =>
        nowMicroseconds < _proposedAt + BatchMicroseconds
        && _waitingBytes < MaxBatchBytes
        && replica.Raft.LastIndex > replica.Raft.CommitIndex;

    /// <summary>Builds and proposes entries for as long as Raft accepts them.</summary>
    public void Flush(long nowMicroseconds)
    {
        if (_waiting.Count == 0 || IsBatching(nowMicroseconds) || nowMicroseconds < SharedEntry.OpenUntilMicroseconds)
            return;
        DropRejected();
        RaftNode raft = replica.Raft;
        int deferred = ReserveGuard.AwaitsCheckpoint(node.Wal, replica.Shard) ? DeferLargeWrites() : 0;
        int next = deferred;
        while (next < _waiting.Count && raft.AcceptsCommands)
        {
            int count = EntryBuilder.CountFitting(_waiting, next);
            bool isAwaitedElsewhere = _waiting.FindIndex(next, count, command => command.OriginNode != node.Self) >= 0;
            LogEntry entry = EntryBuilder.Build(
                replica.Shard,
                raft.Term,
                raft.LastIndex.Next,
                replica.NextStampMs(),
                _waiting,
                next,
                count
            );
            if (raft.Propose(entry, nowMicroseconds / 1000, isAwaitedElsewhere) != ProposeResult.Accepted)
                break;
            _proposedAt = nowMicroseconds;
            for (int end = next + count; next < end; next++)
            {
                _waitingBytes -= _waiting[next].Size;
                _waiting[next].Local?.Sent(node.Self);
            }
        }

        _waiting.RemoveRange(deferred, next - deferred);
    }

    /// <summary>
    /// Moves the large writes of workers to the front of the list, where they keep waiting, and returns their number. Results and
    /// resume states would otherwise leave no room in the log for the checkpoints that free it, or for a purge.
    /// </summary>
    private int DeferLargeWrites()
    {
        Predicate<WaitingCommand> isLarge = static command =>
            command.Size > LargeWriteBytes
            && command.Type
                is CommandType.Ack
                    or CommandType.Nack
                    or CommandType.Extend
                    or CommandType.Release
                    or CommandType.Reschedule;
        List<WaitingCommand> deferred = _waiting.FindAll(isLarge);
        _waiting.RemoveAll(isLarge);
        _waiting.InsertRange(0, deferred);
        return deferred.Count;
    }

    /// <summary>
    /// Drops the commands that are waiting to be proposed, after this node has lost the leadership. Requests from local clients
    /// are routed again, and forwarded ones are rejected with a message to the node that sent them.
    /// </summary>
    public void Drop()
    {
        foreach (WaitingCommand command in _waiting)
        {
            if (command.Local is not null)
                replica.Router.Return(command.Local);
            else if (command.OriginNode != node.Self && command.Type != CommandType.Lease)
            {
                Reject(command.OriginNode, NotAppliedReason.NoLeader, command.Number);
            }
        }

        _waiting.Clear();
        _waitingBytes = 0;
    }

    public void Reject(NodeId to, NotAppliedReason reason, ulong number) =>
        NodeMessageCodec.Send(node, to, replica.Shard, NodeMessageKind.Rejected, (ulong)reason, number);

    /// <summary>
    /// Returns the reason why the log, on this node or on a majority of the nodes, cannot accept new work. Commands that finish
    /// existing work, such as acks, are accepted as long as reserved disk space remains.
    /// </summary>
    public NotAppliedReason LogRejectionReason()
    {
        if (node.IsDiskFull || replica.VotersAreFull)
            return NotAppliedReason.DiskFull;
        return node.Wal.SegmentsPinnedBy(replica.Shard) > MaxPinnedSegments ? NotAppliedReason.Overloaded : NotAppliedReason.None;
    }

    /// <summary>
    /// Returns why a command is rejected, or <c>None</c> if it is accepted. Commands that finish existing work, such as acks,
    /// have higher limits than new work and may use a full disk's reserved space.
    /// </summary>
    private NotAppliedReason RejectionReason(CommandType type)
    {
        if (node.StateOutOfSpace)
            return NotAppliedReason.DiskFull;
        bool finishing = type.IsAdmittedWhenFull();
        if (!finishing && LogRejectionReason() is not NotAppliedReason.None and var reason)
            return reason;
        int factor = finishing ? ReplyTable.FinishingFactor : 1;
        bool full =
            _waitingBytes > ReplyTable.BytesFor(finishing, MaxWaitingBytes) || _waiting.Count > factor * MaxWaitingCommands;
        if (full)
            node.Rejections.Add(_waiting.Count > factor * MaxWaitingCommands ? Bound.Proposals : Bound.ProposalBytes);
        return full ? NotAppliedReason.Overloaded : NotAppliedReason.None;
    }

    private void DropRejected()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (_waiting[i].Local is not { Rejected: true })
                continue;
            _waitingBytes -= _waiting[i].Size;
            _waiting.RemoveAt(i);
        }
    }

    private WaitingCommand Own(CommandType type, ReadOnlyMemory<byte> body)
    {
        Invariant.That(IsSupported(type), "the leader proposes only commands of the cluster version");
        return new(type, node.Incarnation, node.Self, node.NextRequestNumber(), body, null) { IsOwn = true };
    }

    private void Add(in WaitingCommand command)
    {
        if (_waiting.Count == 0)
            SharedEntry.Begin(command);
        _waiting.Add(command);
        _waitingBytes += command.Size;
    }
}

/// <summary>
/// A command that waits on the leader for the next entry. <see cref="Local"/> is set if it came from one of this node's clients.
/// </summary>
internal readonly record struct WaitingCommand(
    CommandType Type,
    Incarnation Origin,
    NodeId OriginNode,
    ulong Number,
    ReadOnlyMemory<byte> Body,
    PendingRequest? Local
)
{
    /// <summary>
    /// Whether the command was the only one in the message in which a peer forwarded it. If so, nothing else reads that message's
    /// buffer, and the log entry can be built in the buffer without a copy.
    /// </summary>
    public bool IsAlone { get; init; }

    /// <summary>Whether the leader generated the command itself.</summary>
    public bool IsOwn { get; init; }

    public int Size => CommandFrame.HeaderSize + Body.Length;
}
