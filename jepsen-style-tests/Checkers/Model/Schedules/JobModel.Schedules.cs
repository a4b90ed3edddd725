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

    public string TextOf(ModelSchedule schedule) => schedule.Text(Gates);

    public string Pause(string name, bool paused, (Int128 Key, Int128 Body)? key = null, WriteCondition condition = default)
    {
        if (BeginWrite(name, key, condition, finishes: paused) is { } response)
            return response;
        ModelSchedule schedule = _schedules[name];
        schedule.Paused = paused;
        schedule.IsPostponed &= !paused;
        UpdateTimer(schedule);
        return Accept(key, Rows([TextOf(schedule)]));
    }

    public string DeleteSchedule(string name, (Int128 Key, Int128 Body)? key = null, WriteCondition condition = default)
    {
        if (BeginWrite(name, key, condition, finishes: true) is { } response)
            return response;
        RemoveSchedule(name);
        return Accept(key, "");
    }

    /// <summary>Runs a schedule manually, even if it is paused, has ended, or its last job is unfinished.</summary>
    public string RunSchedule(string name, (Int128 Key, Int128 Body)? key = null, WriteCondition condition = default)
    {
        if (BeginWrite(name, key, condition) is { } response)
            return response;
        ModelSchedule schedule = _schedules[name];
        (ResultCode code, string rows) = EnqueueFor(schedule, Now, schedule.ManualJob(Now));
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
        foreach (long time in times.Take(MaxKnownTimes - schedule.Times.Count))
        {
            if (schedule.Gap is { } gap && time >= gap.From)
            {
                Coverage.Add("backlogs that reached the gap after an end");
                schedule.Gap = null;
                ContinueAfter(schedule, gap.Through);
                break;
            }

            schedule.Times.Add(schedule.KnownThrough = time);
        }

        UpdateTimer(schedule);
    }

    /// <summary>Returns the response if a key, the caller or the condition decides a write, or null if it may proceed.</summary>
    private string? BeginWrite(
        string name,
        (Int128 Key, Int128 Body)? key,
        WriteCondition condition,
        bool finishes = false,
        bool mayCreate = false
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes))
            return known;
        ModelSchedule? schedule = _schedules.GetValueOrDefault(name);
        if (schedule is null && !mayCreate)
            return Head(ResultCode.ScheduleNotFound);
        if (schedule is not null && IsForbidden(schedule.Spec.Queue))
            return Forbidden();
        if (condition.IsNone || !Gates.HasScheduleConditions)
            return null;
        (string what, bool holds) =
            condition == WriteCondition.Absent ? ("absence", schedule is null)
            : condition == WriteCondition.Exists ? ("existence", schedule is not null)
            : ("a tag", schedule?.Tag == condition.Value);
        Coverage.Add($"conditions on {what} that {(holds ? "held" : "failed")}");
        return holds ? null : Head(ResultCode.VersionMismatch);
    }

    private void RemoveSchedule(string name)
    {
        if (!_schedules.Remove(name, out ModelSchedule? schedule))
            return;
        StopNaming(schedule.Spec.Queue);
        StopTimer(schedule);
    }

    private void StopTimer(ModelSchedule schedule)
    {
        if (schedule.TimerAt is { } time)
            _timers.Remove((time, ScheduleIsDue, schedule.Number, 0));
        schedule.TimerAt = null;
    }

    /// <summary>
    /// Sets the timer for the schedule's next occurrence, but only once the occurrence after it is known. Both times are needed
    /// if the schedule runs only the latest of several missed occurrences, because an occurrence is then skipped if the following
    /// one was missed too.
    /// </summary>
    private void UpdateTimer(ModelSchedule schedule, long notBefore = 0)
    {
        StopTimer(schedule);
        if (schedule.Times.Count < 2 || schedule.IsPostponed || schedule.HasEnded)
            return;
        schedule.TimerAt = Math.Max(schedule.Times[0], notBefore);
        _timers.Add((schedule.TimerAt.Value, ScheduleIsDue, schedule.Number, 0));
    }

    private void Fire(ModelSchedule schedule)
    {
        long time = schedule.Times[0];
        schedule.Times.RemoveAt(0);
        UpdateTimer(schedule);
        if (schedule.HasEnded)
            Coverage.Add("last occurrences before an end");
        if (schedule.Spec.EveryMonths is not null)
            Coverage.Add("monthly occurrences");
        if (schedule.Paused)
            return;
        bool isMissed = Now - time > MissedAfterMs;
        bool isNextMissed = !schedule.HasEnded && Now - schedule.Times[0] > MissedAfterMs;
        if (isMissed && (schedule.Spec.Missed == MissedChoice.Skip || (schedule.Spec.Missed == MissedChoice.One && isNextMissed)))
            return;
        if (schedule.Spec.SkipsOverlap && _jobs.Values.Any(job => IsUnfinishedOf(schedule, job)))
            return;
        ModelEffect lastOfCommand = Last;
        bool wasFull = StateIsFull;
        StateIsFull = FireCodes.TryDequeue(out ResultCode storeCode) && storeCode == ResultCode.StateFull;
        (ResultCode code, _) = EnqueueFor(schedule, time, schedule.JobAt(time, schedule.Times[0], Now));
        if (Gates.ShowsScheduleDuplicates && Last.Enqueued is [(_, false, not true)])
            (schedule.ErrorAt, schedule.Error) = (Now, ResultCode.UniqueConflict);
        if (code != ResultCode.Ok)
            (schedule.ErrorAt, schedule.Error) = (Now, code);
        (Last, StateIsFull) = (lastOfCommand, wasFull);
        if (code.DefersItem() || (code == ResultCode.QueueFull && Gates.PromisesSafeDefaults))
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
            long lateMs =
                schedule.Error.IsQuotaExceeded() || schedule.Error == ResultCode.QueueFull
                    ? schedule.ErrorAt!.Value - schedule.Times[0]
                    : 0;
            if (Gates.PromisesSafeDefaults && schedule.Times is [var first, var second, ..])
                lateMs = Math.Min(lateMs, second - first);
            UpdateTimer(schedule, schedule.ErrorAt!.Value + Math.Clamp(lateMs / 16, RetryPostponedMs, 60_000));
        }
    }

    /// <summary>
    /// Returns whether the job is an unfinished job of this schedule, however it was started. With the overlap policy "skip",
    /// such a job makes the schedule skip its next occurrence. Jobs of a deleted schedule with the same name do not count.
    /// </summary>
    private static bool IsUnfinishedOf(ModelSchedule schedule, ModelJob job) =>
        job.FiredBy == schedule && !job.IsRemoved && !job.State.IsFinished();

    private (ResultCode Code, string Rows) EnqueueFor(ModelSchedule schedule, long time, PlainJob aligned)
    {
        (_firing, _firedFor) = (schedule, time);
        PlainJob job = Gates.AlignsScheduleWindows ? aligned : schedule.Spec.Job;
        Last = new ModelEffect();
        (ResultCode code, List<string> rows) = EnqueueAll(schedule.Spec.Queue, single: true, [job]);
        _firing = null;
        if (code != ResultCode.Ok)
            return (code, Rows(rows));
        schedule.Last = Last.Enqueued[0].Job;
        UpdateTimer(schedule);
        return (code, Rows(rows));
    }
}
