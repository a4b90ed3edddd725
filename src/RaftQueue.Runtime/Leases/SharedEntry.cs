using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Keeps the leader's next entry open while the apply loop, which owns the waiting lease requests, decides whether a lease
/// command should follow an enqueue or a worker's outcomes. That saves the worker one commit. Owned by the replica loop.
/// </summary>
/// <remarks>
/// A wrong guess adds one small command to the log. Queues that compete for a named limit get no faster, and neither does an ack
/// without a lease request.
/// </remarks>
internal sealed class SharedEntry(ShardReplica replica, NodeShared node)
{
    /// <summary>If the apply loop is busy for longer, the lease command goes into a later entry.</summary>
    private const long MaxOpenMicroseconds = 1_000;

    private int _undecided;
    private long? _closesAt;

    /// <summary>The monotonic time before which the entry should not be proposed, or 0.</summary>
    public long OpenUntilMicroseconds => _undecided > 0 ? _closesAt ?? 0 : 0;

    /// <summary>Considers only an entry's first command, so that the cost does not grow with the rate of enqueues.</summary>
    public void Begin(in WaitingCommand first)
    {
        _closesAt = null;
        if (
            _undecided == 0
            && first.Type == CommandType.Enqueue
            && EnqueueCommand.TryReadQueue(first.Body.Span, out ReadOnlySpan<byte> queue)
            && replica.Apply.Leases.MayAwait(queue)
        )
        {
            byte[] name = queue.ToArray();
            Decide(leases => leases.FollowEnqueue(name));
        }
    }

    /// <summary>Registers a lease request without a wait, whose outcomes are the last of the waiting commands.</summary>
    public void AddLease(NodeId originNode, Incarnation origin, ulong number, ReadOnlyMemory<byte> body, int outcomeCommands)
    {
        List<ReadOnlyMemory<byte>> bodies = [];
        foreach (WaitingCommand command in replica.Proposals.Last(outcomeCommands))
        {
            if (command.OriginNode == originNode && command.Type is CommandType.Ack or CommandType.Nack or CommandType.Reschedule)
                bodies.Add(command.Body);
        }

        PendingOutcomes? outcomes = bodies.Count > 0 ? new(bodies, replica.Raft.LastIndex.Next) : null;
        Decide(leases => leases.Arrive(originNode, origin, number, body, waitUntilMicroseconds: 0, outcomes));
    }

    private void Decide(Action<LeaseWaiters> decision)
    {
        _undecided++;
        _closesAt ??= node.Clock.MonotonicMicroseconds + MaxOpenMicroseconds;
        replica.Apply.Post(() =>
        {
            decision(replica.Apply.Leases);
            replica.Loop.PostCommand(replica, _ => _undecided--);
        });
    }
}

/// <summary>The bodies of the outcome commands that the leader expects to propose at <paramref name="Index"/>.</summary>
internal sealed record PendingOutcomes(List<ReadOnlyMemory<byte>> Bodies, LogIndex Index);
