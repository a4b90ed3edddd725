using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The permissions of the command that is being applied. The node that received the request has checked its roles and the queues
/// that it names. What remains is whatever the request identifies indirectly: jobs, leases, schedules and operations.
/// </summary>
internal sealed class CurrentCaller(ShardState state)
{
    private byte[] _queues = [];
    private int _length;
    private QueueState? _lastAllowed; // The jobs of a batch are usually in one queue.

    /// <summary>Whether the caller may use only some queues.</summary>
    public bool IsRestricted { get; private set; }

    /// <summary>The caller's <see cref="QueuePatterns"/>. Valid only if <see cref="IsRestricted"/> is true.</summary>
    public ReadOnlySpan<byte> Queues => _queues.AsSpan(0, _length);

    /// <inheritdoc cref="CommandCaller.Owner"/>
    public ulong Owner { get; private set; }

    /// <summary>A nonzero hash of <see cref="Queues"/>, or 0 if the caller is not restricted.</summary>
    public ulong QueuesHash => IsRestricted ? StableHash.Hash64(Queues) | 1 : 0;

    /// <inheritdoc cref="CommandCaller.KeepsHeaders"/>
    public bool KeepsHeaders { get; private set; }

    public void Begin(scoped in CommandCaller caller)
    {
        if (_queues.Length < caller.Queues.Length)
            _queues = new byte[caller.Queues.Length];
        caller.Queues.CopyTo(_queues);
        (_length, IsRestricted, Owner) = (caller.Queues.Length, !QueuePatterns.IsAll(caller.Queues), caller.Owner);
        KeepsHeaders = caller.KeepsHeaders;
    }

    public void End() => (IsRestricted, Owner, KeepsHeaders, _lastAllowed) = (false, 0, false, null);

    public bool IsForbidden(ReadOnlySpan<byte> queue) => IsRestricted && !QueuePatterns.Match(Queues, queue);

    /// <summary>
    /// Returns whether a queue's new <see cref="LimitNames"/> add a name outside the caller's patterns. The names that an
    /// administrator has put there may stay.
    /// </summary>
    public bool AddsForbiddenLimit(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        for (var names = new LimitNames(after); names.MoveNext(); )
        {
            if (IsForbidden(names.Current) && !LimitNames.Contains(before, names.Current))
                return true;
        }

        return false;
    }

    /// <summary>Returns whether this shard has such a job in a queue that the caller may not use.</summary>
    public bool IsForbiddenJob(long slot, ulong sequence)
    {
        if (!IsRestricted || !state.TryFind(new JobId(sequence, state.Shard, slot), out JobRecord job))
            return false;
        QueueState queue = state.Queues.At(job.Queue);
        if (queue != _lastAllowed && IsForbidden(queue.Name))
            return true;
        _lastAllowed = queue;
        return false;
    }

    /// <summary>
    /// Returns whether a <see cref="DependencyList"/> names a forbidden job of this shard. A dependent receives the results of
    /// its dependencies.
    /// </summary>
    public bool IsAnyForbidden(ReadOnlySpan<byte> dependsOn)
    {
        for (var each = new DependencyList(dependsOn); IsRestricted && each.MoveNext(); )
        {
            bool isLocal = each.Current.Slot != 0 && (each.Current.Shard < 0 || each.Current.Shard == state.Shard.Value);
            if (isLocal && IsForbiddenJob(each.Current.Slot, each.Current.Sequence))
                return true;
        }

        return false;
    }
}
