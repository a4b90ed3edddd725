using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>The reads that the requests for schedules make.</summary>
public static class ScheduleReads
{
    /// <inheritdoc cref="RecurringJobs.TryWrite"/>
    public static bool TryWriteSchedule(this JobStore store, ReadOnlySpan<byte> name, in MessagePackWriter writer) =>
        store.Recurring.TryWrite(name, writer);

    /// <inheritdoc cref="RecurringJobs.Write"/>
    public static int WriteSchedules(
        this JobStore store,
        ReadOnlySpan<byte> afterName,
        int limit,
        int maxBytes,
        PooledBuffer into,
        ReadOnlySpan<byte> prefix = default,
        ReadOnlySpan<byte> queue = default
    ) => store.Recurring.Write(afterName, limit, maxBytes, into, prefix, queue);

    /// <inheritdoc cref="Schedules.CountOf"/>
    public static int CountSchedules(this JobStore store, byte[] prefix, byte[] allowedQueues) =>
        store.Recurring.CountOf(prefix, allowedQueues);

    /// <inheritdoc cref="RecurringJobs.CheckRoom"/>
    public static ResultCode CheckRoomForSchedule(
        this JobStore store,
        ReadOnlySpan<byte> queue,
        ReadOnlySpan<byte> callerQueues
    ) => store.Recurring.CheckRoom(queue, callerQueues);

    /// <inheritdoc cref="RecurringJobs.TryWriteStoredResult"/>
    public static bool TryWriteStoredResult(
        this JobStore store,
        scoped in CommandEnvelope envelope,
        in MessagePackWriter writer
    ) => store.Recurring.TryWriteStoredResult(envelope, writer);
}
