using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// A queue: <c>[ name, settings map, paused, counts[7], oldestReadyAtMs|nil, enqueuedTotal, succeededTotal, failedTotal,
/// retrying, heldBy ; groupBlockedSinceMs, heldGroups, jobsWithUnreadMessages ]</c>. The settings map contains only values that
/// were set explicitly. <see cref="FailedTotal"/> counts failed attempts.
/// </summary>
public ref struct QueueView
{
    internal const int RequiredFields = 10;

    public ReadOnlySpan<byte> Name;

    /// <summary>The encoded settings map (see <see cref="QueueSettings"/>), or nil if it was too long to include.</summary>
    public ReadOnlySpan<byte> Settings;
    public bool Paused;

    /// <summary>When the oldest ready job became due, in Unix ms, or null if no job is ready.</summary>
    public long? OldestReadyAtMs;

    /// <summary>When the longest current wait for a group slot began, in Unix ms, or null if no job waits for one.</summary>
    public long? GroupBlockedSinceMs;

    /// <summary>The number of groups that wait at a dead job.</summary>
    public long HeldGroups;
    public long JobsWithUnreadMessages;
    public long EnqueuedTotal;
    public long SucceededTotal;
    public long FailedTotal;

    /// <summary>The number of scheduled jobs that are waiting for a retry.</summary>
    public long Retrying;
    public int HeldByCount;

    /// <summary>
    /// A reader positioned at the first of <see cref="HeldByCount"/> <see cref="HeldByRow"/>s, the limits that hold jobs back.
    /// Copy it before reading.
    /// </summary>
    public MessagePackReader HeldBy;
    private StateCounts _counts;

    public readonly long CountOf(JobState state) => _counts[(int)state];

    public static bool TryRead(scoped ref MessagePackReader reader, out QueueView view)
    {
        view = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadString(out view.Name) || reader.NextType is not (MessagePackType.Map or MessagePackType.Nil))
            return false;
        if (!reader.TryReadRaw(out view.Settings) || !reader.TryReadBool(out view.Paused))
            return false;
        if (!reader.TryReadRecordHeader(JobStates.Count, out int otherStates))
            return false;
        for (int i = 0; i < JobStates.Count; i++)
        {
            if (!reader.TryReadInt64(out view._counts[i]))
                return false;
        }

        bool isRead =
            reader.TryEndRecord(otherStates)
            && reader.TryReadInt64OrNil(out view.OldestReadyAtMs)
            && reader.TryReadInt64(out view.EnqueuedTotal)
            && reader.TryReadInt64(out view.SucceededTotal)
            && reader.TryReadInt64(out view.FailedTotal)
            && reader.TryReadInt64(out view.Retrying)
            && reader.TryReadArrayHeader(out view.HeldByCount);
        view.HeldBy = reader;
        for (int i = 0; isRead && i < view.HeldByCount; i++)
            isRead = HeldByRow.TryRead(ref reader, out _);
        return isRead
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out view.GroupBlockedSinceMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out view.HeldGroups))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out view.JobsWithUnreadMessages))
            && reader.TryEndRecord(rest);
    }
}
