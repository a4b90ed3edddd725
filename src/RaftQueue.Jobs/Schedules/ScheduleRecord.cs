using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>The page layout (little endian) of a recurring schedule.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct ScheduleRecord
{
    /// <summary>The space of a record in its page. The bytes after the last field are zero and reserved for new fields.</summary>
    public const int StoredBytes = 368;

    /// <summary>
    /// The version of the schedule's timing, such as its cron expression. It is drawn from the counter for job sequence numbers
    /// whenever the timing is set. Fire times that were computed for another version are ignored.
    /// </summary>
    public ulong Number;

    /// <summary>The encoded <see cref="ScheduleSpec"/>.</summary>
    public BlobRef Spec;

    /// <summary>
    /// The time (Unix ms) through which the schedule's runs have been computed. Every run up to this time is either listed in
    /// <see cref="Times"/> or has already passed.
    /// </summary>
    public long KnownThroughMs;

    /// <summary>The due time of the schedule's timer, or 0 if there is none.</summary>
    public long TimerMs;

    /// <summary>The sequence of the last job that the schedule created, or 0 before the first.</summary>
    public ulong LastSequence;
    public long LastSlot;

    /// <summary>When the target queue last rejected a job, or 0 if it never has. <c>Error</c> holds the reason.</summary>
    public long ErrorAtMs;
    public ResultCode Error;
    public bool Paused;

    /// <summary>The number of precomputed fire times in <see cref="Times"/>.</summary>
    public byte Count;
    public byte NameLength;
    public NextTimes Times;
    public NameBytes Name;

    /// <summary>
    /// The shard's job sequence number at the time the schedule was created, which is also the initial value of
    /// <see cref="Number"/>. Jobs with a lower <see cref="RareFields.FiredAtSequence"/> belong to an earlier schedule of the same
    /// name.
    /// </summary>
    public ulong FirstNumber;

    /// <summary>The number of the schedule's jobs that have not finished.</summary>
    public long Unfinished;

    /// <summary>If the last job was created before the schedule moved here: that job's shard plus 1. Otherwise 0.</summary>
    public ushort LastShardPlusOne;

    /// <summary>The <see cref="NamedQueues.HashOf"/> of the schedule's queue.</summary>
    public long QueueHash;

    /// <summary>Whether the first of <see cref="Times"/> was refused and waits for capacity, without a timer.</summary>
    public bool IsPostponed;

    /// <summary>
    /// The entity tag, or 0 if it derives from <see cref="FirstNumber"/>. See <see cref="WriteCondition"/>.
    /// </summary>
    public UInt48 Tag;

    /// <summary>
    /// The spec's end, or 0. <see cref="Times"/> continue beyond it, so that the last run has a successor like every other, and
    /// a new end needs no new times.
    /// </summary>
    public UInt48 EndAtMs;

    /// <summary>A period after <see cref="KnownThroughMs"/> whose runs are omitted, or 0. See <see cref="Skip"/>.</summary>
    public UInt48 SkipFromMs;
    public UInt48 SkipThroughMs;

    /// <summary>Whether no run remains before the end.</summary>
    public readonly bool HasEnded => EndAtMs != 0 && (Count > 0 ? Times[0] : KnownThroughMs + 1) >= EndAtMs;

    public readonly byte[] NameText() => ((ReadOnlySpan<byte>)Name)[..NameLength].ToArray();

    public void DropFirst()
    {
        Span<long> times = Times;
        times[1..].CopyTo(times);
        times[--Count] = 0;
    }

    /// <summary>Undoes <see cref="DropFirst"/>.</summary>
    public void AddFirst(long time)
    {
        Span<long> times = Times;
        times[..Count++].CopyTo(times[1..]);
        times[0] = time;
    }

    public void Add(long time)
    {
        Times[Count++] = time;
        KnownThroughMs = time;
    }

    /// <summary>Continues after the stored period without runs, once all runs before it are known.</summary>
    /// <param name="stepMs">See <see cref="ScheduleSpec.StepMs"/>.</param>
    public void EndSkip(long stepMs)
    {
        Advance(SkipThroughMs, stepMs);
        (SkipFromMs, SkipThroughMs) = (0, 0);
    }

    /// <summary>Forgets all runs, so that the next one is the first after this time.</summary>
    public void ClearTimes(long afterMs) =>
        (KnownThroughMs, Count, Times, SkipFromMs, SkipThroughMs) = (afterMs, 0, default, 0, 0);

    public void RemoveTimes(long fromMs, long throughMs)
    {
        Span<long> times = Times;
        byte kept = 0;
        foreach (long time in times[..Count])
        {
            if (time < fromMs || time > throughMs)
                times[kept++] = time;
        }

        times[(Count = kept)..].Clear();
    }

    /// <summary>There is room for one period without runs, so another must adjoin it.</summary>
    public readonly bool CanSkipFrom(long fromMs) => SkipFromMs == 0 || fromMs <= SkipThroughMs + 1;

    /// <summary>Omits the runs of a period. If earlier runs are unknown, the period is stored until they are known.</summary>
    /// <param name="stepMs">See <see cref="ScheduleSpec.StepMs"/>.</param>
    public void Skip(long fromMs, long throughMs, long stepMs)
    {
        RemoveTimes(fromMs, throughMs);
        if (KnownThroughMs >= fromMs - 1)
            Advance(throughMs, stepMs);
        else
            (SkipFromMs, SkipThroughMs) = (SkipFromMs == 0 ? fromMs : Math.Min(fromMs, SkipFromMs), throughMs);
    }

    private void Advance(long toMs, long stepMs) => KnownThroughMs += Math.Max(0, toMs - KnownThroughMs) / stepMs * stepMs;

    [InlineArray(JobLimits.KnownScheduleTimes)]
    public struct NextTimes
    {
        private long _first;
    }

    [InlineArray(QueueName.MaxLength)]
    public struct NameBytes
    {
        private byte _first;
    }
}
