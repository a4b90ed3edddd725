using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Groups. The jobs of a group run one at a time (or up to the queue's <c>groupConcurrency</c>) in the order in which they became
/// due. No later job starts until the head is finished, even during its backoff.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>The maximum number of jobs in busy groups or under exhausted limits that a pull-ahead request skips.</summary>
    private const int PassedAhead = 100;

    /// <summary>
    /// Maps a group name to the store's id for it. The id affects only the order in which groups receive additional slots.
    /// </summary>
    public Func<string, long> GroupNumber { get; set; } = static _ => 1;

    /// <summary>Returns whether the job's group allows it to start.</summary>
    private bool MayStart(ModelJob job) =>
        job.Group is not { } group || job.HasPlace || (HasRoom(job.Queue, group) && FirstInLine(job.Queue, GroupNumber(group)) is null);

    /// <summary>Returns whether both the job's group and its limits allow it to start.</summary>
    private bool CouldStart(ModelJob job) => MayStart(job) && Limits.HaveRoom(job);

    private ModelJob? FirstInLine(ModelQueue queue, long number) =>
        queue.Blocked.GetViewBetween((number, 0, 0), (number, long.MaxValue, 0)).Min is (_, > 0, var sequence) ? _jobs[sequence] : null;

    private static bool HasRoom(ModelQueue queue, string group) => queue.Places.GetValueOrDefault(group) < queue.Settings.GroupConcurrency;

    private static void TakePlace(ModelJob job)
    {
        job.HasPlace = true;
        job.Queue.Places[job.Group!] = job.Queue.Places.GetValueOrDefault(job.Group!) + 1;
    }

    /// <summary>
    /// Gives a due job a slot in its group. Returns false, and blocks the job, if it must wait for other jobs of the group.
    /// </summary>
    private bool TryEnterGroup(ModelJob job)
    {
        if (job.Group is null || job.HasPlace) return true;
        if (MayStart(job))
        {
            TakePlace(job);
            return true;
        }

        job.State = JobState.Blocked;
        job.PlaceInLine = ++job.Queue.LastInLine;
        job.Queue.Blocked.Add((GroupNumber(job.Group), job.PlaceInLine, job.Sequence));
        return false;
    }

    private void LeaveLineOfGroup(ModelJob job)
    {
        if (job.PlaceInLine == 0) return;
        job.Queue.Blocked.Remove((GroupNumber(job.Group!), job.PlaceInLine, job.Sequence));
        job.PlaceInLine = 0;
    }

    /// <summary>
    /// Releases the group slot of a job that has finished or will start over later, so that the next job of the group may start.
    /// </summary>
    private void LeaveGroup(ModelJob job)
    {
        if (!job.HasPlace) return;
        job.HasPlace = false;
        if (--job.Queue.Places[job.Group!] == 0) job.Queue.Places.Remove(job.Group!);
        LetIn(job.Queue, GroupNumber(job.Group!));
    }

    /// <summary>Admits the next waiting job of a group. Returns false if there is none or the group has no free slot.</summary>
    private bool LetIn(ModelQueue queue, long number)
    {
        if (FirstInLine(queue, number) is not { } next || !HasRoom(queue, next.Group!)) return false;
        LeaveLine(next);
        TakePlace(next);
        next.Version++;
        ToTheEnd(next);
        Touched(next);
        Steered.Add("jobs that waited for others of their group");
        return true;
    }

    private void LetInLater(ModelQueue queue, long placesBefore)
    {
        if (queue.Settings.GroupConcurrency <= placesBefore) return;
        if (queue.LetInThrough is null) _calendar.Add((Now, GroupsGrow, 0, queue.Number));
        queue.LetInThrough = 0;
    }

    private void LetInNext(ModelQueue queue, (long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        if (queue.Blocked.GetViewBetween((queue.LetInThrough!.Value, long.MaxValue, 0), (long.MaxValue, 0, 0)).Min is (var number, > 0, _))
        {
            if (!LetIn(queue, number)) queue.LetInThrough = number;
            return;
        }

        _calendar.Remove(due);
        queue.LetInThrough = null;
    }

    private IEnumerable<ModelJob> ForThoseThatPull(ModelQueue queue, long until)
    {
        var passed = new List<string?>();
        foreach ((long runAt, ulong sequence) in queue.Scheduled)
        {
            if (runAt > until || passed.Count == PassedAhead) yield break;
            ModelJob job = _jobs[sequence];
            bool wouldOvertake = job is { Group: not null, HasPlace: false } && passed.Contains(job.Group);
            if (!wouldOvertake && CouldStart(job)) yield return job;
            else passed.Add(job.Group);
        }
    }

    private ModelJob? FirstAhead(ModelQueue queue, long until) => ForThoseThatPull(queue, until).FirstOrDefault();
}
