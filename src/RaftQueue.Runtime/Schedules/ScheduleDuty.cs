using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On the leader, computes the next times of recurring schedules and writes them to the log, because other nodes may have
/// different time zone data. The computation runs on the apply loop, which owns the schedules and may block on time zone files.
/// Everything else runs on the replica loop. A schedule whose times cannot be computed is set aside for a while, so that it
/// delays no other.
/// </summary>
internal sealed class ScheduleDuty(ShardReplica replica, NodeShared node)
{
    private const int MaxSchedules = 64;
    private const long RetryMicroseconds = 10_000_000;

    private readonly HashSet<(ulong Number, string Error)> _logged = []; // apply loop only
    private byte[]? _times;
    private bool _isComputing;
    private long _retryAt = long.MaxValue; // when the schedules that are set aside return
    private LogIndex _index;

    /// <summary>
    /// Resets the schedule computation for a new Raft term: discards computed run times and stops waiting for those proposed in
    /// earlier terms.
    /// </summary>
    public void TermStarted()
    {
        _times = null;
        _index = LogIndex.Zero;
    }

    /// <summary>
    /// Proposes the schedule times that have been computed, or starts to compute them if a schedule needs more. Called in every
    /// loop iteration while this node is the leader.
    /// </summary>
    public void Run(long nowMicroseconds)
    {
        // A full disk cannot refuse a run, because applying the log must not depend on it. Withholding further times postpones
        // the runs instead, so that they do not use up the space that is reserved for finishing jobs.
        if (node.IsDiskFull || replica.VotersAreFull)
            return;
        AppliedView applied = replica.Link.Applied;
        bool isRetry = nowMicroseconds >= _retryAt;
        if (_times is { } times)
        {
            _times = null;
            _index = replica.Raft.LastIndex.Next;
            replica.Proposals.AddOwn(CommandType.ScheduleTimes, times);
        }
        else if ((applied.AwaitsScheduleTimes || isRetry) && !_isComputing && _index <= applied.Index)
        {
            _isComputing = true;
            _retryAt = isRetry ? long.MaxValue : _retryAt;
            long nowMs = replica.NextStampMs();
            replica.Apply.Post(() => Compute(replica.Apply.Store, nowMs, isRetry));
        }
    }

    /// <summary>
    /// Builds a command with the next times of some schedules that are running out of them. Runs on the apply loop.
    /// </summary>
    private void Compute(JobStore store, long nowMs, bool isRetry)
    {
        if (isRetry)
            store.ReturnSetAsideSchedules();
        using var items = new PooledBuffer();
        ScheduleTiming[] schedules = [.. store.AwaitingTimes().Take(MaxSchedules)];
        int count = 0;
        foreach (ScheduleTiming schedule in schedules)
        {
            if (TryWriteItem(schedule, nowMs, items, out string error))
                count++;
            else
                SetAside(store, schedule, error);
        }

        using var body = new PooledBuffer();
        ScheduleTimesCommand.WriteStart(new MessagePackWriter(body), count);
        body.Write(items.WrittenSpan);
        byte[]? times = count == 0 ? null : body.WrittenSpan.ToArray();
        replica.Apply.Publish();
        replica.Loop.Post(at => Computed(times, hasSetAside: count < schedules.Length, at));
    }

    private void Computed(byte[]? times, bool hasSetAside, long nowMicroseconds)
    {
        (_isComputing, _times) = (false, times);
        if (hasSetAside)
            _retryAt = Math.Min(_retryAt, nowMicroseconds + RetryMicroseconds);
    }

    /// <summary>Checks the item as the shard will, because one invalid item would make it reject the whole command.</summary>
    private static bool TryWriteItem(ScheduleTiming schedule, long nowMs, PooledBuffer items, out string error)
    {
        // After a long outage, skip the missed run times, unless the schedule is configured to run every missed occurrence.
        long missedUntilMs = schedule.Missed == MissedChoice.All ? 0 : nowMs - JobLimits.MissedScheduleMs;
        if (!Recurrence.TryContinue(schedule, missedUntilMs, out List<long> times, out error))
            return false;
        using var item = new PooledBuffer();
        ScheduleTimesItem.Write(new MessagePackWriter(item), schedule.Name, schedule.Number, schedule.AfterMs, [.. times]);
        var reader = new MessagePackReader(item.WrittenSpan);
        if (!ScheduleTimesItem.TryRead(ref reader, out _))
        {
            error = $"The times {string.Join(", ", times)} are not valid successors of {schedule.AfterMs}.";
            return false;
        }

        items.Write(item.WrittenSpan);
        return true;
    }

    private void SetAside(JobStore store, ScheduleTiming schedule, string error)
    {
        store.SetAsideSchedule(schedule.Name);
        if (_logged.Add((schedule.Number, error)))
            node.Log.Error($"schedule {Encoding.UTF8.GetString(schedule.Name)} cannot advance while this node leads. {error}");
    }
}
