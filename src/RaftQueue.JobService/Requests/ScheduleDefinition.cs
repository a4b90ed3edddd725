using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>A recurring schedule to create or replace.</summary>
public sealed class ScheduleDefinition : EncodedRequest
{
    private readonly JobPrivileges _privileges;

    /// <summary>Encodes the schedule into <paramref name="buffer"/>.</summary>
    /// <param name="queue">The queue that receives the schedule's jobs.</param>
    /// <param name="spec">The schedule, except for <see cref="ScheduleSpec.Enqueue"/>, which is built from the job.</param>
    public ScheduleDefinition(
        PooledBuffer buffer,
        ScheduleWrite write,
        byte[] queue,
        scoped ScheduleSpec spec,
        scoped in JobSpec job
    )
        : base(buffer)
    {
        (Write, Queue) = (write, queue);
        _privileges.Add(job);
        using var enqueue = new PooledBuffer();
        new EnqueueBuilder(enqueue, queue, key: null, isSingle: true).Add(job);
        buffer.Clear();
        PutScheduleCommand.Write(
            new MessagePackWriter(buffer),
            IdempotencyKey.EnvelopeOf(write.Key),
            write.Name,
            spec with
            {
                Enqueue = enqueue.WrittenSpan,
            },
            write.Condition
        );
        HasBounds = spec.HasBounds;
        IsTooLarge = buffer.Length > JobLimits.MaxScheduleBytes;
    }

    /// <summary>Whether the schedule exceeds <see cref="JobLimits.MaxScheduleBytes"/>.</summary>
    public bool IsTooLarge { get; }

    /// <inheritdoc cref="ScheduleSpec.HasBounds"/>
    public bool HasBounds { get; }

    internal ScheduleWrite Write { get; }

    internal byte[] Queue { get; }

    /// <exception cref="AccessDeniedException">The caller may not use the name, the queue or the job.</exception>
    internal void Authorize(Caller caller)
    {
        caller.RequireName("schedule", Write.Name);
        caller.RequireQueue(Queue);
        _privileges.Authorize(caller);
    }

    /// <summary>Reads the queue of a stored schedule. Returns false if the schedule cannot be decoded.</summary>
    public static bool TryReadQueue(ScheduleSpec spec, out ReadOnlySpan<byte> queue)
    {
        bool isRead = EnqueueCommand.TryRead(spec.Enqueue, out EnqueueCommand enqueue);
        queue = enqueue.Queue;
        return isRead;
    }
}
