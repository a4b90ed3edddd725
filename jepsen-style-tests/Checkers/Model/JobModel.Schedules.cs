using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Recurring schedules. Each occurrence recorded in the log enqueues a job exactly once.</summary>
public sealed partial class JobModel
{
    private const int MaxKnownTimes = 16;
    private const long MissedAfterMs = 60_000;
    private const long RetryPostponedMs = 1_000;

    private readonly SortedDictionary<string, ModelSchedule> _schedules = new(StringComparer.Ordinal);
    private ModelSchedule? _firing;
    private long _firedFor;

    public IReadOnlyCollection<ModelSchedule> Schedules => _schedules.Values;

    /// <summary>
    /// The real store's result for each job that a schedule tried to enqueue in the current entry, in order, if available. The
    /// model needs them because only the store knows whether it had space.
    /// </summary>
    public Queue<ResultCode> FireCodes { get; } = [];

    /// <summary>Whether the real store is full at the end of the current entry. The caller sets this.</summary>
    public bool EndsFull { get; set; }

    /// <summary>The occurrences that were skipped because the queue rejected their job, in order.</summary>
    public List<FiredJob> RejectedFires { get; } = [];

    public string PutSchedule(string name, PlainSchedule spec, NameClaim claim = default)
    {
        Last = new ModelEffect();
        bool created = !_schedules.TryGetValue(name, out ModelSchedule? schedule);
        if (!created && IsForbidden(schedule!.Spec.Queue))
            return Forbidden();
        bool sameTimes =
            !created
            && (schedule!.Spec.Cron, schedule.Spec.TimeZone, schedule.Spec.EveryMs) == (spec.Cron, spec.TimeZone, spec.EveryMs)
            && schedule.Spec.DayMatch == spec.DayMatch;
        if (!created && !claim.IsNone && !IsOwn(spec.Queue))
            return MoveSchedule(schedule!, spec, sameTimes, claim);
        bool createsQueue = Queue(spec.Queue) is null;
        if (createsQueue && !HasRoomForQueue)
            return Head(ResultCode.TooManyQueues);
        if (ExceededQuota([spec.Queue]) is var (exceeded, _))
            return Head(exceeded);
        if (createsQueue)
            AddQueue(spec.Queue);
        if (created)
            _schedules.Add(name, schedule = new ModelSchedule { Name = name });
        else
            StopNaming(schedule!.Spec.Queue);
        schedule!.Spec = spec;
        schedule.IsPostponed = false;
        UpdateTimer(schedule);
        if (!sameTimes)
        {
            schedule.Times.Clear();
            UpdateTimer(schedule);
            schedule.Number = ++_sequence;
            schedule.KnownThrough = Now;
        }

        return Accept(null, Rows([$"{created} {schedule}"]));
    }

    public string Pause(string name, bool paused, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: paused))
            return known;
        if (!_schedules.TryGetValue(name, out ModelSchedule? schedule))
            return Head(ResultCode.ScheduleNotFound);
        if (IsForbidden(schedule.Spec.Queue))
            return Forbidden();
        schedule.Paused = paused;
        schedule.IsPostponed &= !paused;
        UpdateTimer(schedule);
        return Accept(key, Rows([schedule.ToString()]));
    }

    public string DeleteSchedule(string name)
    {
        Last = new ModelEffect();
        if (!_schedules.TryGetValue(name, out ModelSchedule? schedule))
            return Head(ResultCode.ScheduleNotFound);
        if (IsForbidden(schedule.Spec.Queue))
            return Forbidden();
        _schedules.Remove(name);
        StopNaming(schedule.Spec.Queue);
        schedule.Times.Clear();
        UpdateTimer(schedule);
        return Accept(null, "");
    }

    /// <summary>Runs a schedule manually, even if it is paused or its last job is unfinished.</summary>
    public string RunSchedule(string name, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known))
            return known;
        if (!_schedules.TryGetValue(name, out ModelSchedule? schedule))
            return Head(ResultCode.ScheduleNotFound);
        if (IsForbidden(schedule.Spec.Queue))
            return Forbidden();
        (ResultCode code, string rows) = EnqueueFor(schedule, time: null);
        return code == ResultCode.Ok ? Accept(key, rows) : Head(code) + rows;
    }

    /// <summary>
    /// Adds the upcoming occurrences that the leader computed. They are ignored if the schedule has changed since the leader read
    /// it.
    /// </summary>
    public void AddOccurrences(string name, ulong number, long after, IEnumerable<long> times)
    {
        if (
            !_schedules.TryGetValue(name, out ModelSchedule? schedule)
            || (schedule.Number, schedule.KnownThrough) != (number, after)
        )
            return;
        schedule.Times.AddRange(times.Take(MaxKnownTimes - schedule.Times.Count));
        if (schedule.Times.Count > 0)
            schedule.KnownThrough = schedule.Times[^1];
        UpdateTimer(schedule);
    }

    /// <summary>
    /// Sets the timer for the schedule's next occurrence, but only once the occurrence after it is known. Both times are needed
    /// if the schedule runs only the latest of several missed occurrences, because an occurrence is then skipped if the following
    /// one was missed too.
    /// </summary>
    private void UpdateTimer(ModelSchedule schedule, long notBefore = 0)
    {
        long? wanted = schedule.Times.Count > 1 && !schedule.IsPostponed ? Math.Max(schedule.Times[0], notBefore) : null;
        if (schedule.TimerAt is { } before)
            _timers.Remove((before, ScheduleIsDue, schedule.Number, 0));
        if (wanted is { } time)
            _timers.Add((time, ScheduleIsDue, schedule.Number, 0));
        schedule.TimerAt = wanted;
    }

    private void Fire(ModelSchedule schedule)
    {
        long time = schedule.Times[0];
        schedule.Times.RemoveAt(0);
        UpdateTimer(schedule);
        if (schedule.Paused)
            return;
        bool isMissed = Now - time > MissedAfterMs;
        bool isNextMissed = Now - schedule.Times[0] > MissedAfterMs;
        if (isMissed && (schedule.Spec.Missed == MissedChoice.Skip || (schedule.Spec.Missed == MissedChoice.One && isNextMissed)))
            return;
        if (schedule.Spec.SkipsOverlap && _jobs.Values.Any(job => IsUnfinishedOf(schedule, job)))
            return;
        ModelEffect lastOfCommand = Last;
        bool wasFull = StateIsFull;
        StateIsFull = FireCodes.TryDequeue(out ResultCode storeCode) && storeCode == ResultCode.StateFull;
        (ResultCode code, _) = EnqueueFor(schedule, time);
        if (Gates.ShowsScheduleDuplicates && Last.Enqueued is [(_, false, not true)])
            (schedule.ErrorAt, schedule.Error) = (Now, ResultCode.UniqueConflict);
        if (code != ResultCode.Ok)
            (schedule.ErrorAt, schedule.Error) = (Now, code);
        (Last, StateIsFull) = (lastOfCommand, wasFull);
        if (code.IsQuotaExceeded() || code is ResultCode.StateFull or ResultCode.TooManyQueues)
        {
            schedule.Times.Insert(0, time);
            schedule.IsPostponed = true;
            UpdateTimer(schedule);
        }
        else if (code != ResultCode.Ok)
        {
            RejectedFires.Add(new FiredJob(schedule.Name, time, new LogIndex(Index)));
        }
    }

    /// <summary>Retries a postponed occurrence once its job fits, but no earlier than a second after it was refused.</summary>
    private void ResumePostponed()
    {
        foreach (ModelSchedule schedule in _schedules.Values.Where(schedule => schedule.IsPostponed))
        {
            if (EndsFull || (Queue(schedule.Spec.Queue) is null && !HasRoomForQueue))
                continue;
            schedule.IsPostponed = false;
            long lateMs = schedule.Error.IsQuotaExceeded() ? schedule.ErrorAt!.Value - schedule.Times[0] : 0;
            UpdateTimer(schedule, schedule.ErrorAt!.Value + Math.Clamp(lateMs / 16, RetryPostponedMs, 60_000));
        }
    }

    /// <summary>
    /// Returns whether the job is an unfinished job of this schedule, however it was started. With the overlap policy "skip",
    /// such a job makes the schedule skip its next occurrence. Jobs of a deleted schedule with the same name do not count.
    /// </summary>
    private static bool IsUnfinishedOf(ModelSchedule schedule, ModelJob job) =>
        job.FiredBy == schedule && !job.IsRemoved && !job.State.IsFinished();

    private (ResultCode Code, string Rows) EnqueueFor(ModelSchedule schedule, long? time)
    {
        (_firing, _firedFor) = (schedule, time ?? Now);
        PlainJob job = Gates.AlignsScheduleWindows ? schedule.JobAt(time, Now) : schedule.Spec.Job;
        Last = new ModelEffect();
        (ResultCode Code, string Rows) done = EnqueueAll(schedule.Spec.Queue, single: true, [job]);
        _firing = null;
        if (done.Code != ResultCode.Ok)
            return done;
        schedule.Last = Last.Enqueued[0].Job;
        UpdateTimer(schedule);
        return done;
    }
}
