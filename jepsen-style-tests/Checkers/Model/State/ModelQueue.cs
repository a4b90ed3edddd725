using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

public sealed class ModelQueue
{
    public string Name { get; init; } = "";

    public ModelSettings Settings { get; } = new();

    /// <summary>
    /// The ready jobs in delivery order, with one list per priority. Jobs whose lease a worker released come first in their list.
    /// </summary>
    public LinkedList<ModelJob>[] Ready { get; } =
    [.. Enumerable.Range(0, JobLimits.MaxPriority + 1).Select(_ => new LinkedList<ModelJob>())];

    /// <summary>
    /// The ready jobs with named limits, in the order in which a purge finds them. Jobs with the same set of limits form one wait
    /// list (<c>Line</c>). Within it, for each priority, released jobs come first, by sequence number, followed by the others in
    /// the order in which they became ready.
    /// </summary>
    public SortedSet<(long Line, int Priority, bool IsNew, long Turn, ulong Sequence)> Limited { get; } = [];

    /// <summary>
    /// The counter that numbers jobs with named limits or a group as they get a place in the delivery order.
    /// </summary>
    public long LastTurn { get; set; }

    /// <summary>
    /// The ready jobs that take turns by group, in the order in which they became ready. Only the first job of each list is in
    /// <see cref="Ready"/> or <see cref="Limited"/>.
    /// </summary>
    public Dictionary<(string Group, int Priority, string Limits), List<ModelJob>> Subqueues { get; } = [];

    /// <summary>The ready jobs that are not the first of their subqueue.</summary>
    public IEnumerable<ModelJob> Backlogs => Subqueues.Values.SelectMany(subqueue => subqueue.Skip(1));

    /// <summary>Earlier values of <c>groupConcurrency</c>, and when each was replaced (Unix ms).</summary>
    public List<(long Value, long UntilMs)> FormerGroupConcurrency { get; } = [];

    /// <summary>For each job group, the number of its jobs that count against the queue's <c>groupConcurrency</c>.</summary>
    public Dictionary<string, int> GroupSlots { get; } = [];

    /// <summary>
    /// The jobs that wait for a slot in their group, in the order in which a purge finds them. The jobs of one group are in the
    /// order in which they became due.
    /// </summary>
    public SortedSet<(long Group, long Place, ulong Sequence)> Blocked { get; } = [];

    /// <summary>The jobs that wait for their dependencies.</summary>
    public LinkedList<ModelJob> Dependent { get; } = new();

    /// <summary>
    /// A counter that orders the jobs in <see cref="Blocked"/>. A job takes the next value when it starts waiting for one of its
    /// group's concurrency slots.
    /// </summary>
    public long LastGroupWaitPosition { get; set; } = ModelGroups.HeadPosition;

    /// <summary>
    /// After <c>groupConcurrency</c> is raised, waiting jobs get the new slots group by group. This is the id of the last group
    /// that has been handled, or null if no such pass is in progress.
    /// </summary>
    public long? AdmittedThroughGroup { get; set; }

    /// <summary>The succeeded and cancelled jobs, in the order in which they finished.</summary>
    public LinkedList<ModelJob> Finished { get; } = new();

    /// <summary>The dead jobs, in the order in which they died.</summary>
    public LinkedList<ModelJob> Dead { get; } = new();

    /// <summary>The succeeded jobs with unread messages, which are not in <see cref="Finished"/>.</summary>
    public LinkedList<ModelJob> Unread { get; } = new();

    /// <summary>The scheduled jobs that are not retrying, ordered by due time and sequence number.</summary>
    public SortedSet<(long RunAt, ulong Sequence)> Scheduled { get; } = [];

    /// <summary>The jobs that wait for a retry, ordered by due time and sequence number.</summary>
    public SortedSet<(long RunAt, ulong Sequence)> Retries { get; } = [];

    /// <summary>The queue's id, assigned in creation order and never reused.</summary>
    public int Number { get; init; }

    /// <summary>
    /// Whether the queue has more finished jobs than its <c>keepFinished</c> setting allows, and is removing the excess one at a
    /// time.
    /// </summary>
    public bool IsTrimming { get; set; }

    /// <summary>
    /// Whether the queue was deleted, which hides it and its jobs. A leased job is removed when its token is used or its lease
    /// ends.
    /// </summary>
    public bool IsDeleted { get; set; }

    public bool IsPaused { get; set; }

    /// <summary>Whether a schedule or another queue has stopped naming this queue, which is then no longer needed.</summary>
    public bool WasNamed { get; set; }

    public ModelRate? Rate { get; set; }

    public ModelStarts Starts { get; } = new();

    /// <summary>
    /// The time at which the queue's rate limit next lets a job start. Null if no wait is needed or the queue has no rate limit.
    /// </summary>
    public long? PermitAt { get; set; }

    /// <summary>Whether an SQS client has sent to the queue, which then stays when it is empty.</summary>
    public bool IsPermanent { get; set; }

    /// <summary>The number of the queue's deduplication keys whose timers have not fired.</summary>
    public int DeduplicationKeys { get; set; }

    /// <summary>The jobs of each unique key in the order of their creation, including removed jobs that still hold it.</summary>
    public Dictionary<string, List<ModelJob>> Keyed { get; } = [];

    public long[] Counts { get; } = new long[JobStates.Count];

    public long Unfinished => Counts.Where((_, state) => !((JobState)state).IsFinished()).Sum();

    /// <summary>The number of groups that wait at a dead job, without those that a changed setting is about to release.</summary>
    public int HeldGroups =>
        Settings.HoldsGroupsAtDead ? Dead.Where(job => job.HoldsGroup).DistinctBy(job => job.Group).Count() : 0;

    public long Enqueued { get; set; }

    public long Succeeded { get; set; }

    public long Failed { get; set; }

    public SortedSet<(long RunAt, ulong Sequence)> Waiting(bool retrying) => retrying ? Retries : Scheduled;

    public IEnumerable<ModelJob> JobsWith(string? key) => key is null ? [] : Keyed.GetValueOrDefault(key) ?? [];

    /// <summary>Adds a new job to <see cref="Keyed"/>, or removes one that is gone.</summary>
    internal void UpdateKeyed(ModelJob job)
    {
        if (job.Key is null)
            return;
        List<ModelJob> jobs = Keyed[job.Key] = Keyed.GetValueOrDefault(job.Key) ?? [];
        if (job is { IsRemoved: true, HoldsKey: false })
            jobs.Remove(job);
        else if (!jobs.Contains(job))
            jobs.Add(job);
        if (jobs.Count == 0)
            Keyed.Remove(job.Key);
    }

    internal void AddToFinished(ModelJob job)
    {
        job.ListNode.List?.Remove(job.ListNode);
        if (job.State == JobState.Dead)
            Dead.AddLast(job.ListNode);
        else if (job.UnreadMessages > 0)
            Unread.AddLast(job.ListNode);
        else if (job.KeptUntil is null && !job.WasCreatedCancelled)
            Finished.AddLast(job.ListNode);
    }

    /// <summary>Returns the type that a new job gets in this queue.</summary>
    public string? TypeOf(PlainJob job) => job.Type ?? Settings.DefaultText("type");

    /// <summary>Returns whether any job is due but not yet ready.</summary>
    public bool HasDue(long now) => IsDue(Scheduled, now) || IsDue(Retries, now);

    /// <summary>Returns the first job that is due but not yet ready, or null if there is none.</summary>
    public ulong? FirstDue(long now)
    {
        bool scheduled = IsDue(Scheduled, now);
        bool retry = IsDue(Retries, now);
        if (!scheduled && !retry)
            return null;
        if (!retry || (scheduled && Scheduled.Min.CompareTo(Retries.Min) < 0))
            return Scheduled.Min.Sequence;
        return Retries.Min.Sequence;
    }

    private static bool IsDue(SortedSet<(long RunAt, ulong Sequence)> jobs, long now) => jobs.Count > 0 && jobs.Min.RunAt <= now;

    /// <summary>The next job to deliver among those without named limits.</summary>
    public ModelJob? FirstReady => Ready.LastOrDefault(jobs => jobs.Count > 0)?.First!.Value;

    /// <summary>
    /// The queue's first ready job that needs permits from several limits, for which permits may be reserved so that it is not
    /// starved; null if there is none.
    /// </summary>
    internal ModelJob? Nominee { get; set; }

    /// <summary>
    /// Whether a younger job that needs fewer permits has started ahead of the <see cref="Nominee"/>, the queue's first job that
    /// needs permits from several limits. Permits are reserved for the nominee only after that.
    /// </summary>
    internal bool IsNomineeOvertaken { get; set; }

    internal bool IsOvertakenByFewerLimits { get; set; }

    /// <summary>The nominee's limits whose last permit went to a later job.</summary>
    internal HashSet<string> LostLimits { get; } = new(StringComparer.Ordinal);

    internal string Text(long? oldestReadyAt, IEnumerable<(string Limit, long Jobs)> heldBy) =>
        ViewText.Queue(Name, Counts, oldestReadyAt, Enqueued, Succeeded, Failed, Retries.Count, IsPaused)
        + ViewText.HeldBy(heldBy)
        + Settings;
}
