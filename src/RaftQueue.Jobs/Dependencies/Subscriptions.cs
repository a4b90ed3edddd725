using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// This shard's subscriptions to jobs in other shards. Each has a <see cref="DependencyRecord"/>, which the jobs of one command
/// share, and ends when that record is freed. Later commands subscribe again, because the job may have been retried since the
/// last report.
/// </summary>
/// <remarks>
/// Messages can be reordered, so the message that begins a subscription holds a reference to its record until it has been
/// delivered. The message that ends the subscription therefore cannot overtake it.
/// </remarks>
internal sealed class Subscriptions(ShardState state) : JobStorePart(state)
{
    private readonly Dependencies _dependencies = state.Dependencies;
    private readonly List<JobId> _wanted = [];
    private Dictionary<JobId, long> _slots = [];

    /// <summary>
    /// Notes the jobs of other shards in a <see cref="DependencyList"/> for the next call of <see cref="Begin"/>.
    /// </summary>
    public void Want(ReadOnlySpan<byte> dependsOn)
    {
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            if (each.Current is { Slot: not 0, Shard: >= 0 } one && one.Shard != _state.Shard.Value)
                _wanted.Add(new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot));
        }
    }

    /// <summary>
    /// Subscribes to the wanted jobs before their dependents are created. A dependent may turn out to be a duplicate, but the
    /// hold on its dependencies must end all the same.
    /// </summary>
    /// <param name="holdsJobs">Whether a shard holds its jobs for this command.</param>
    public void Begin(Predicate<ShardId> holdsJobs)
    {
        if (_wanted.Count == 0)
            return;
        _slots = [];
        var begun = new List<(JobId, ulong)>();
        foreach (JobId id in _wanted.Distinct())
        {
            var record = new DependencyRecord
            {
                Number = ++_state.Root.LastSequence,
                Job = id,
                Indexing = DependencyIndexing.ByNumber,
                References = 1,
            };
            _slots.Add(id, _dependencies.Add(record, default));
            begun.Add((id, record.Number));
        }

        _wanted.Clear();
        Send(begun, shard => holdsJobs(shard) ? AwaitMode.LastingAfterHold : AwaitMode.Lasting);
    }

    /// <summary>Returns the slot of the record that the last call of <see cref="Begin"/> created for a job.</summary>
    public long SlotOf(in JobId id) => _slots[id];

    /// <summary>Releases the records of an <see cref="AwaitCommand"/> that has been delivered.</summary>
    public void CompleteDelivery(byte[] content)
    {
        var reader = new MessagePackReader(content);
        AwaitCommand sent = default;
        Invariant.That(AwaitCommand.TryReadContent(ref reader, ref sent), "a message that was sent can be read");
        while (sent.Mode is AwaitMode.Lasting or AwaitMode.LastingAfterHold && sent.TryNext(out Dependency one))
        {
            Invariant.That(_dependencies.TryFindByNumber(one.Number, out long slot), "a message retains its records");
            _dependencies.Release(slot);
        }
    }

    /// <summary>Ends the subscriptions whose records the current entry has freed.</summary>
    public void EndUnused()
    {
        if (_dependencies.Freed.Count == 0)
            return;
        Send(_dependencies.Freed.Where(one => one.Job.Shard != _state.Shard).OrderBy(one => one.Number), _ => AwaitMode.End);
        _dependencies.Freed.Clear();
    }

    /// <summary>Sends as few messages as possible to the shards of the given jobs.</summary>
    public void Send(IEnumerable<(JobId Job, ulong Number)> subscriptions, Func<ShardId, AwaitMode> modeOf)
    {
        IEnumerable<Dependency> all = subscriptions.Select(one => new Dependency
        {
            Sequence = one.Job.Sequence,
            Slot = one.Job.Slot,
            Shard = one.Job.Shard.Value,
            Number = one.Number,
        });
        foreach (IGrouping<int, Dependency> group in all.GroupBy(one => one.Shard).OrderBy(group => group.Key))
        {
            var shard = new ShardId((ushort)group.Key);
            foreach (Dependency[] chunk in group.Chunk(JobLimits.MaxDependencies))
            {
                using var body = new PooledBuffer();
                AwaitCommand.WriteContent(new MessagePackWriter(body), _state.Shard, chunk, modeOf(shard));
                _state.Send(shard, CommandType.Await, body.WrittenSpan);
            }
        }
    }
}
