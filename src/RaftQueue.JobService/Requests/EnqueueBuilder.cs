using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>
/// Encodes each job of an enqueue as soon as a protocol has parsed it, so that the request is read in a single pass and each
/// payload is encoded once.
/// </summary>
public ref struct EnqueueBuilder
{
    private readonly PooledBuffer _buffer;
    private readonly byte[] _queue;
    private readonly bool _isSingle;
    private readonly int _header;
    private readonly RecordWriter _record;
    private List<(int Job, JobId Id)>? _dependencies;
    private int _count;
    private JobPrivileges _privileges;
    private bool _hasReplacements;

    /// <summary>Starts a request in an empty buffer.</summary>
    /// <param name="queue">A valid queue name.</param>
    /// <param name="isSingle">Whether the request has exactly one job, which the result then describes in full.</param>
    public EnqueueBuilder(PooledBuffer buffer, byte[] queue, IdempotencyKey? key, bool isSingle)
    {
        (_buffer, _queue, _isSingle) = (buffer, queue, isSingle);
        // The size of a batch is not known yet, so Finish patches it into a header of fixed length.
        _record = EnqueueCommand.WriteStart(
            new MessagePackWriter(buffer),
            IdempotencyKey.EnvelopeOf(key),
            queue,
            isSingle,
            isSingle ? 1 : ushort.MaxValue
        );
        _header = buffer.Length - MessagePackPatching.HeaderBytes;
    }

    public void Add(scoped in JobSpec job)
    {
        job.Write(new MessagePackWriter(_buffer));
        for (var list = new DependencyList(job.DependsOn); list.MoveNext(); )
        {
            if (MissingDependencies.IdOf(list.Current) is { } id)
                (_dependencies ??= []).Add((_count, id));
        }

        _count++;
        _privileges.Add(job);
        _hasReplacements |= job.OnConflict == ConflictChoice.Replace;
    }

    /// <param name="requiresQueue">See <see cref="EnqueueCommand.RequiresQueue"/>.</param>
    /// <param name="deduplicationKeys">See <see cref="EnqueueCommand.DeduplicationKeys"/>.</param>
    public readonly NewJobs Finish(bool requiresQueue = false, ReadOnlySpan<byte> deduplicationKeys = default)
    {
        EnqueueCommand.WriteEnd(new MessagePackWriter(_buffer), _record, requiresQueue, deduplicationKeys);
        if (!_isSingle)
            MessagePackPatching.SetCount(_buffer, _header, _count);
        return new NewJobs(_buffer, _queue, _isSingle, _dependencies)
        {
            Privileges = _privileges,
            MayFreeKeys = _hasReplacements && _count > 1,
        };
    }
}
