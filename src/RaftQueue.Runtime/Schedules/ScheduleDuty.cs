using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On the leader, computes the next times of recurring schedules and writes them to the log, because other nodes may have
/// different time zone data. The computation runs on the apply loop, which owns the schedules and may block on time zone files.
/// Everything else runs on the replica loop.
/// </summary>
internal sealed class ScheduleDuty(ShardReplica replica, NodeShared node)
{
    private const int MaxSchedules = 64;
    private const long RetryMicroseconds = 1_000_000;

    private readonly HashSet<ulong> _logged = []; // schedules whose error was logged; apply loop only
    private byte[]? _times;
    private bool _isComputing;
    private long _notBefore;
    private LogIndex _index;

    /// <summary>
    /// Resets the schedule computation for a new Raft term: discards computed run times and stops waiting for those proposed in
    /// earlier terms.
    /// </summary>
    public void TermStarted()
    {
        _times = null;
        _notBefore = 0;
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
        if (_times is { } times)
        {
            _times = null;
            _index = replica.Raft.LastIndex.Next;
            replica.Proposals.AddOwn(CommandType.ScheduleTimes, times);
        }
        else if (applied.AwaitsScheduleTimes && !_isComputing && _index <= applied.Index && nowMicroseconds >= _notBefore)
        {
            _isComputing = true;
            long nowMs = replica.NextStampMs();
            replica.Apply.Post(() =>
            {
                byte[]? computed = Compute(replica.Apply.Store, nowMs);
                replica.Loop.Post(at => Computed(computed, at));
            });
        }
    }

    private void Computed(byte[]? times, long nowMicroseconds)
    {
        _isComputing = false;
        _times = times;
        if (times is null)
            _notBefore = nowMicroseconds + RetryMicroseconds;
    }

    /// <summary>
    /// Computes the next run times of the schedules that are running out of them, and returns the body of a command that stores
    /// those times. Returns null if none could be computed. Runs on the apply loop.
    /// </summary>
    private byte[]? Compute(JobStore store, long nowMs)
    {
        using var items = new PooledBuffer();
        int count = 0;
        foreach (ScheduleTiming schedule in store.AwaitingTimes())
        {
            List<long> times = TimesOf(schedule, nowMs);
            if (times.Count == 0)
                continue;
            ScheduleTimesItem.Write(
                new MessagePackWriter(items),
                schedule.Name,
                schedule.Number,
                schedule.AfterMs,
                times.ToArray()
            );
            if (++count == MaxSchedules)
                break;
        }

        if (count == 0)
            return null;
        using var body = new PooledBuffer();
        ScheduleTimesCommand.WriteStart(new MessagePackWriter(body), count);
        body.Write(items.WrittenSpan);
        return body.WrittenSpan.ToArray();
    }

    private List<long> TimesOf(ScheduleTiming schedule, long nowMs)
    {
        string error = $"the time zone {schedule.TimeZone} is unknown on this node";
        Recurrence? recurrence = null;
        if (schedule.EveryMs is { } everyMs)
            recurrence = Recurrence.Every(everyMs);
        else if (Recurrence.TryFindZone(schedule.TimeZone, out TimeZoneInfo? zone))
            Recurrence.TryFromCron(schedule.Cron!, schedule.DayMatch, zone, out recurrence, out error);
        if (recurrence is null)
        {
            if (_logged.Add(schedule.Number))
                node.Log.Error(
                    $"schedule {System.Text.Encoding.UTF8.GetString(schedule.Name)} cannot advance while this node "
                        + $"is the leader: {error}"
                );
            return [];
        }

        // After a long outage, skip the missed run times, unless the schedule is configured to run every missed occurrence.
        long after =
            schedule.Missed == MissedChoice.All
                ? schedule.AfterMs
                : recurrence.BeforeLast(schedule.AfterMs, nowMs - JobLimits.MissedScheduleMs);
        return recurrence.Next(after, schedule.FreeCapacity);
    }
}
