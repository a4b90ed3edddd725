using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// A recurring schedule: <c>[ name, number, schedule, paused, knownThrough, [ time, … ], lastSequence, lastSlot, errorAt|nil,
/// error ; lastShard, tag, skipFrom, skipThrough ]</c>. Times are Unix ms.
/// </summary>
public ref struct ScheduleView
{
    internal const int RequiredFields = 10;

    public ReadOnlySpan<byte> Name;

    /// <summary>
    /// A version number that changes whenever the schedule's timing (such as its cron expression or interval) changes. It
    /// distinguishes current fire times from those computed for an earlier timing.
    /// </summary>
    public ulong Number;
    public ScheduleSpec Spec;
    public bool Paused;

    /// <summary>
    /// The time up to which the schedule's fire times have been computed. Each fire time up to it is either in
    /// <see cref="Times"/> or has passed.
    /// </summary>
    public long KnownThroughMs;

    /// <summary>The known upcoming fire times, earliest first.</summary>
    public long[] Times;

    /// <summary>
    /// The sequence number, which is part of the job id, of the last job that the schedule created. It is 0 if the schedule has
    /// not created a job yet.
    /// </summary>
    public ulong LastSequence;
    public long LastSlot;

    /// <summary>The shard of the last job, or null if it is the shard that wrote the view.</summary>
    public ShardId? LastShard;

    /// <summary>When the target queue last rejected a job, or null if it never has.</summary>
    public long? ErrorAtMs;
    public ResultCode Error;

    /// <summary>The entity tag, or null before <see cref="VersionGates.HasScheduleConditions"/>.</summary>
    public long? Tag;

    /// <summary>A period after <see cref="KnownThroughMs"/> whose fire times are omitted, if there is one.</summary>
    public long? SkipFromMs;
    public long? SkipThroughMs;

    public static bool TryRead(scoped ref MessagePackReader reader, out ScheduleView view)
    {
        view = default;
        if (
            !reader.TryReadRecordHeader(RequiredFields, out int rest)
            || !reader.TryReadString(out view.Name)
            || !reader.TryReadUInt64(out view.Number)
        )
            return false;
        if (!reader.TryReadRaw(out ReadOnlySpan<byte> spec) || !ScheduleSpec.TryRead(spec, out view.Spec))
            return false;
        if (
            !reader.TryReadBool(out view.Paused)
            || !reader.TryReadInt64(out view.KnownThroughMs)
            || !reader.TryReadArrayHeader(out int count)
            || count > JobLimits.KnownScheduleTimes
        )
            return false;
        view.Times = new long[count];
        foreach (ref long time in view.Times.AsSpan())
        {
            if (!reader.TryReadInt64(out time))
                return false;
        }

        return reader.TryReadUInt64(out view.LastSequence)
            && reader.TryReadInt64(out view.LastSlot)
            && reader.TryReadInt64OrNil(out view.ErrorAtMs)
            && reader.TryReadEnum(out view.Error)
            && (reader.TryReadAbsent(ref rest) || TryReadShard(ref reader, out view.LastShard))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out view.Tag))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadTimeOrNil(out view.SkipFromMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadTimeOrNil(out view.SkipThroughMs))
            && reader.TryEndRecord(rest);
    }

    private static bool TryReadShard(scoped ref MessagePackReader reader, out ShardId? shard)
    {
        bool isRead = reader.TryReadInt32(out int value) && value is >= 0 and < ushort.MaxValue;
        shard = new ShardId((ushort)value);
        return isRead;
    }
}
