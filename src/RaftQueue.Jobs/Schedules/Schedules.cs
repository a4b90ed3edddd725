using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The recurring schedules of the shard. Their names are also indexed in memory, because there are at most
/// <see cref="JobLimits.MaxSchedules"/>.
/// </summary>
internal sealed class Schedules(PageStore pages, int header, BlobStore blobs, Timers timers, Quotas quotas)
{
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, ScheduleRecord.StoredBytes);
    private readonly ScheduleNames _names = new();
    private readonly SortedSet<long> _needingTimes = [];
    private readonly HashSet<long> _setAside = [];
    private readonly Dictionary<long, (byte[] Queue, ScheduleNames Names, long Bytes)> _byQueue = []; // by NamedQueues.HashOf

    // These two serve only monitoring. They must not affect the replicated state, because a restart forgets skipped runs.
    private readonly SlotTimes _withoutTimer = new();
    private readonly SlotTimes _skipping = new();

    public int Count => _names.Count;

    public PostponedSchedules Postponed { get; } = new();

    /// <summary>The number and size of the schedules, by the name of their queue, which need not exist. Unordered.</summary>
    public IEnumerable<(byte[] Queue, int Count, long Bytes)> ByQueue =>
        _byQueue.Values.Select(static sum => (sum.Queue, sum.Names.Count, sum.Bytes));

    /// <summary>Returns what a schedule whose spec has this length counts toward its queue's quotas.</summary>
    public static long BytesOf(int specLength) => ScheduleRecord.StoredBytes + specLength;

    /// <summary>The slots of the schedules that are running low on precomputed fire times.</summary>
    public IReadOnlyCollection<long> NeedingTimes => _needingTimes;

    /// <summary>
    /// The earliest time (Unix ms) since which a schedule that is running has failed to create jobs, because its runs are
    /// skipped or postponed, or it has run out of fire times. The time may be in the future, and is <c>long.MaxValue</c> if there
    /// is none.
    /// </summary>
    public long OverdueSinceMs => Math.Min(_withoutTimer.EarliestMs, _skipping.EarliestMs);

    /// <summary>Records that a run created no job. The schedule is overdue from its first such run until its next job.</summary>
    public void RunSkipped(long slot, long timeMs) => _skipping.AddIfAbsent(slot, timeMs);

    /// <summary>
    /// Leaves a schedule out of <see cref="NeedingTimes"/> until it changes, or until <see cref="ReturnSetAside"/>. Only the
    /// leader reads that index, so this is not replicated.
    /// </summary>
    public void SetAside(ReadOnlySpan<byte> name)
    {
        long slot = Find(name);
        if (_needingTimes.Remove(slot))
            _setAside.Add(slot);
    }

    /// <summary>Undoes every <see cref="SetAside"/>.</summary>
    public void ReturnSetAside()
    {
        _needingTimes.UnionWith(_setAside);
        _setAside.Clear();
    }

    public void JobCreated(long slot) => _skipping.Remove(slot);

    public void Open()
    {
        for (long slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            ScheduleRecord schedule = Load(slot);
            _names.Add(schedule.NameText(), slot);
            UpdateIndexes(slot, schedule);
            CountForQueue(slot, schedule, 1);
            if (!schedule.IsPostponed)
                continue;
            Postponed.Add(schedule.QueueHash, slot);
            RunSkipped(slot, schedule.ErrorAtMs);
        }
    }

    /// <summary>Returns whether any schedule has the queue with this <see cref="NamedQueues.HashOf"/>.</summary>
    public bool NamesQueue(long queueHash) => _byQueue.ContainsKey(queueHash);

    /// <summary>Returns the name of the queue in which a schedule creates its jobs.</summary>
    public ReadOnlySpan<byte> QueueOf(scoped in ScheduleRecord schedule) => QueueOf(Decode(ReadSpec(schedule)));

    public static ScheduleSpec Decode(byte[] stored)
    {
        Invariant.That(ScheduleSpec.TryRead(stored, out ScheduleSpec spec), "a stored schedule can be read");
        return spec;
    }

    public static ReadOnlySpan<byte> QueueOf(ScheduleSpec spec)
    {
        Invariant.That(EnqueueCommand.TryRead(spec.Enqueue, out EnqueueCommand enqueue), "a schedule's job was validated");
        return enqueue.Queue;
    }

    /// <summary>Starts or ends a schedule's wait for capacity. The caller must save the record.</summary>
    public void SetPostponed(long slot, ref ScheduleRecord schedule, bool isPostponed)
    {
        if (schedule.IsPostponed == isPostponed)
            return;
        schedule.IsPostponed = isPostponed;
        if (isPostponed)
            Postponed.Add(schedule.QueueHash, slot);
        else
            Postponed.Remove(schedule.QueueHash, slot);
    }

    /// <inheritdoc cref="ScheduleNames.Find"/>
    public long Find(ReadOnlySpan<byte> name) => _names.Find(name.ToArray());

    /// <summary>Returns the slots of the schedules whose names sort after this one, in ordinal order.</summary>
    /// <param name="prefix">What their names begin with.</param>
    /// <param name="queue">Their queue, or empty for any.</param>
    public IEnumerable<long> After(
        ReadOnlySpan<byte> name,
        ReadOnlySpan<byte> prefix = default,
        ReadOnlySpan<byte> queue = default
    ) => (queue.IsEmpty ? _names : _byQueue.GetValueOrDefault(NamedQueues.HashOf(queue)).Names)?.After(name, prefix) ?? [];

    /// <summary>Counts the schedules whose names have a prefix, and whose queues match the <see cref="QueuePatterns"/>.</summary>
    public int CountOf(byte[] prefix, byte[] allowedQueues) =>
        _byQueue
            .Values.Where(sum => QueuePatterns.Match(allowedQueues, sum.Queue))
            .Sum(sum => sum.Names.After([], prefix).Count());

    /// <summary>Creates an empty record under an unused name.</summary>
    public long Create(ReadOnlySpan<byte> name)
    {
        long slot = _slab.Allocate();
        var schedule = new ScheduleRecord { NameLength = (byte)name.Length };
        name.CopyTo(schedule.Name);
        _slab.Write(slot, schedule);
        _names.Add(name.ToArray(), slot);
        return slot;
    }

    public ScheduleRecord Load(long slot) => _slab.Read<ScheduleRecord>(slot);

    /// <summary>
    /// Writes the schedule's record and sets its timer for the first precomputed fire time. The timer is set only if the second
    /// fire time is also known, because the handling of a missed fire time depends on whether the next one was missed too.
    /// A postponed or ended schedule has no timer.
    /// </summary>
    /// <param name="notBeforeMs">The earliest time for the timer.</param>
    public void Save(long slot, ref ScheduleRecord schedule, long notBeforeMs = 0)
    {
        SetTimer(
            slot,
            ref schedule,
            schedule is { Count: > 1, IsPostponed: false, HasEnded: false } ? Math.Max(schedule.Times[0], notBeforeMs) : 0
        );
        _slab.Write(slot, schedule);
        UpdateIndexes(slot, schedule);
    }

    /// <summary>
    /// Adjusts the named schedule's count of unfinished jobs. A job that was fired before the schedule was created is ignored,
    /// because it came from a deleted schedule of the same name.
    /// </summary>
    public void CountUnfinished(ReadOnlySpan<byte> name, ulong firedAtSequence, int delta)
    {
        if (Find(name) is not (not 0 and var slot))
            return;
        ScheduleRecord schedule = Load(slot);
        if (firedAtSequence < schedule.FirstNumber)
            return;
        schedule.Unfinished += delta;
        _slab.Write(slot, schedule);
    }

    /// <summary>Gives a new or changed timing its version number, so that times computed for the old one are ignored.</summary>
    public void Renumber(long slot, ref ScheduleRecord schedule, ulong number)
    {
        SetTimer(slot, ref schedule, 0);
        schedule.Number = number;
        if (schedule.FirstNumber == 0)
            schedule.FirstNumber = number;
    }

    public byte[] ReadSpec(in ScheduleRecord schedule)
    {
        byte[] spec = new byte[blobs.Length(schedule.Spec)];
        blobs.Read(schedule.Spec, spec);
        return spec;
    }

    /// <summary>Replaces the spec of a schedule that is not postponed.</summary>
    /// <param name="queueHash">See <see cref="ScheduleRecord.QueueHash"/>.</param>
    public void SetSpec(long slot, ref ScheduleRecord schedule, ReadOnlySpan<byte> encoded, long queueHash)
    {
        if (!schedule.Spec.IsNone)
        {
            CountForQueue(slot, schedule, -1);
            blobs.Free(schedule.Spec);
        }

        (schedule.Spec, schedule.QueueHash) = (blobs.Write(encoded), queueHash);
        CountForQueue(slot, schedule, 1);
    }

    public void Remove(long slot)
    {
        ScheduleRecord schedule = Load(slot);
        SetTimer(slot, ref schedule, 0);
        SetPostponed(slot, ref schedule, false);
        CountForQueue(slot, schedule, -1);
        blobs.Free(schedule.Spec);
        _names.Remove(schedule.NameText());
        _needingTimes.Remove(slot);
        _setAside.Remove(slot);
        _withoutTimer.Remove(slot);
        _skipping.Remove(slot);
        _slab.Free(slot);
    }

    private void CountForQueue(long slot, in ScheduleRecord schedule, int sign)
    {
        long hash = schedule.QueueHash;
        long bytes = sign * BytesOf(schedule.Spec.Length);
        ref (byte[] Queue, ScheduleNames Names, long Bytes) sum = ref CollectionsMarshal.GetValueRefOrAddDefault(
            _byQueue,
            hash,
            out bool exists
        );
        if (!exists)
            (sum.Queue, sum.Names) = (QueueOf(schedule).ToArray(), new ScheduleNames());
        quotas.Count(sum.Queue, new QuotaUsage(0, bytes));
        sum.Bytes += bytes;
        if (sign > 0)
            sum.Names.Add(schedule.NameText(), slot);
        else
            sum.Names.Remove(schedule.NameText());
        if (sum.Names.Count == 0)
            _byQueue.Remove(hash);
    }

    private void SetTimer(long slot, ref ScheduleRecord schedule, long time)
    {
        if (time == schedule.TimerMs)
            return;
        if (schedule.TimerMs != 0)
            timers.Remove(TimerKind.Schedule, schedule.TimerMs, schedule.Number, slot);
        schedule.TimerMs = time;
        if (time != 0)
            timers.Insert(TimerKind.Schedule, time, schedule.Number, slot);
    }

    private void UpdateIndexes(long slot, in ScheduleRecord schedule)
    {
        _setAside.Remove(slot);
        if (schedule.Count <= JobLimits.KnownScheduleTimes / 2 && !schedule.HasEnded)
            _needingTimes.Add(slot);
        else
            _needingTimes.Remove(slot);
        _withoutTimer.Remove(slot);
        if (schedule.Paused || schedule.HasEnded)
            _skipping.Remove(slot);
        else if (schedule.TimerMs == 0)
            _withoutTimer.AddIfAbsent(slot, schedule.KnownThroughMs);
    }
}
