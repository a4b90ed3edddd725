using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Keeps the queues that a schedule or a <c>deadLetterQueue</c> setting names, so that a full table of queues cannot refuse their
/// jobs. A reference is to a name: it outlives the explicit deletion of the queue, and applies again when the queue is recreated.
/// </summary>
/// <param name="references">
/// One entry for each dead letter setting, in any shard, that names a queue of this shard: (hash of that queue's name, hash of
/// the source queue's name, <see cref="ZeroBalance"/> plus the times it was named minus the times it was dropped). The balance
/// makes the result independent of the order in which messages arrive. An entry is removed when its balance is zero.
/// </param>
internal sealed class NamedQueues(ShardState state, OrderedTree references)
{
    private const long ZeroBalance = 1L << 32;

    /// <summary>Returns the hash by which references identify a queue. It has 48 bits and is never 0.</summary>
    public static long HashOf(ReadOnlySpan<byte> queue) => Math.Max(1, (long)(StableHash.Hash64(queue) >> 16));

    public bool Contains(ReadOnlySpan<byte> queue)
    {
        if (queue.IsEmpty)
            return false;
        long hash = HashOf(queue);
        return state.Schedules.NamesQueue(hash)
            || (references.TryNext(new TreeEntry(hash, 0, 0), out TreeEntry first) && first.Major == hash);
    }

    /// <summary>Creates a queue that has just been named, unless it exists or the table of queues is full.</summary>
    public void Create(ReadOnlySpan<byte> queue)
    {
        if (state.Queues.Find(queue) is null && state.HasRoomForQueue)
            state.Queues.Create(queue);
    }

    /// <summary>Lets a queue that has lost a reference be removed at the end of the entry, if nothing else keeps it.</summary>
    public void Release(ReadOnlySpan<byte> name)
    {
        if (state.Queues.Find(name) is not { } queue)
            return;
        queue.Record.WasNamed = true;
        state.Queues.MarkDirty(queue);
    }

    /// <summary>Records that the <c>deadLetterQueue</c> of <paramref name="source"/> has changed. Null means none.</summary>
    public void ChangeDeadLetterQueue(ReadOnlySpan<byte> source, byte[]? before, byte[]? after)
    {
        if (before.AsSpan().SequenceEqual(after))
            return;
        if (before is not null)
            Route(source, before, isNamed: false);
        if (after is not null)
            Route(source, after, isNamed: true);
    }

    /// <summary>Returns the <c>deadLetterQueue</c> settings of this shard's queues.</summary>
    public List<(byte[] Source, byte[] Queue)> ListSettings()
    {
        var settings = new List<(byte[], byte[])>();
        for (int i = 0; i < state.Queues.Count; i++)
        {
            if (state.Queues[i] is { Settings.DeadLetterQueue: { } queue } source)
                settings.Add((source.Name, queue));
            state.Queues.TrimSettings();
        }

        return settings;
    }

    /// <summary>
    /// Replaces the references with those of the given settings of all shards. It must run while no message is pending. The
    /// messages carry increments, so a balance stays wrong after one of them was lost.
    /// </summary>
    public void Rebuild(IEnumerable<(byte[] Source, byte[] Queue)> settings)
    {
        for (int i = 0; i < state.Queues.Count; i++)
        {
            if (Contains(state.Queues[i].Name))
                Release(state.Queues[i].Name);
        }

        while (references.TryFirst(out TreeEntry first))
            references.Remove(first);
        foreach ((byte[] source, byte[] queue) in settings.Where(setting => state.IsOwn(setting.Queue)))
            Route(source, queue, isNamed: true);
    }

    public ResultCode ApplyMessage(ReadOnlySpan<byte> body)
    {
        if (!NameQueueCommand.TryRead(body, out NameQueueCommand command))
            return ResultCode.InvalidCommand;
        Apply(command);
        return ResultCode.Ok;
    }

    private void Route(ReadOnlySpan<byte> source, byte[] queue, bool isNamed)
    {
        var change = new NameQueueCommand
        {
            Queue = queue,
            Source = source,
            IsNamed = isNamed,
        };
        if (state.IsOwn(queue))
        {
            Apply(change);
            return;
        }

        using var content = new PooledBuffer();
        change.WriteContent(new MessagePackWriter(content));
        state.Send(to: default, CommandType.NameQueue, content.WrittenSpan);
    }

    private void Apply(scoped in NameQueueCommand change)
    {
        var key = new TreeEntry(HashOf(change.Queue), HashOf(change.Source), 0);
        long balance = change.IsNamed ? 1 : -1;
        if (references.TryNext(key, out TreeEntry stored) && stored with { Value = 0 } == key)
        {
            references.Remove(stored);
            balance += stored.Value - ZeroBalance;
        }

        if (balance != 0)
            references.Insert(key with { Value = ZeroBalance + balance });
        if (balance > 0)
            Create(change.Queue);
        else
            Release(change.Queue);
    }
}
