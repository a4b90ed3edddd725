using RaftQueue.Jobs.Statistics;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>The context of the log entry being applied: its index, its timestamp and its outputs.</summary>
internal sealed class EntryContext : IDisposable
{
    private const int MaxReplyBytes = 256 * 1024 * 1024;

    private int _timersAllowed;
    private long _timerWork;

    public WorkMeter Work { get; } = new();

    public LogIndex Index { get; private set; }

    /// <summary>The entry's timestamp in Unix milliseconds. All time-dependent decisions in the entry use this value.</summary>
    public long Now { get; private set; }

    public ApplyOutput Output { get; private set; } = null!;

    /// <summary>The statistics in which this entry is counted, or null if it is not counted.</summary>
    public JobStatistics? Statistics { get; set; }

    /// <summary>The number of timers that may still fire in this entry.</summary>
    public int TimersLeft { get; set; }

    /// <summary>The number of timers that may still overtake a timer backlog in this entry.</summary>
    public int RecentTimersLeft { get; set; }

    /// <summary>The size of the step that bulk operations take at the end of this entry, or 0 if they do not advance.</summary>
    public int StepPercent { get; private set; }

    /// <summary>
    /// A hash of the outcomes of this log entry's commands. It is mixed into the state hash, which nodes compare to detect
    /// divergence.
    /// </summary>
    public ulong Outcome { get; private set; }

    /// <summary>
    /// The buffer for the current command's encoded result. It is written only if <see cref="NeedsResult"/> is true.
    /// </summary>
    public PooledBuffer Reply { get; } = new(64 * 1024, MaxReplyBytes);

    /// <summary>
    /// Whether the current command's result is needed, either by a client of this node or for an idempotency key.
    /// </summary>
    public bool NeedsResult { get; set; }

    public void Begin(LogIndex index, long nowMs, ApplyOutput output)
    {
        (Index, Now, Output) = (index, nowMs, output);
        TimersLeft = _timersAllowed = StepPercent = 0;
        RecentTimersLeft = JobLimits.MinRecentTimersPerEntry;
        Outcome = 0;
        _timerWork = 0;
        Work.BeginEntry();
    }

    public void BeginCommand(bool needsResult)
    {
        Reply.Clear(ApplyOutput.MaxRetainedBytes);
        NeedsResult = needsResult;
        Work.BeginCommand();
    }

    /// <summary>Counts the work of a timer. Once the budget is spent, the remaining timers become a backlog.</summary>
    public void EndTimer(long workBefore)
    {
        _timerWork += Work.Total - workBefore;
        if (_timerWork >= WorkMeter.Budget)
            (TimersLeft, RecentTimersLeft, _timersAllowed) = (0, 0, JobLimits.TimersPerEntry);
    }

    /// <summary>Lets this entry fire more timers, up to a total of <see cref="JobLimits.TimersPerEntry"/>.</summary>
    public void AllowTimers(int count)
    {
        count = Math.Min(count, JobLimits.TimersPerEntry - _timersAllowed);
        _timersAllowed += count;
        TimersLeft += count;
        RecentTimersLeft += count;
    }

    /// <summary>
    /// Counts further work of a timer as timers, first against the regular ones and then against the recent ones.
    /// </summary>
    public void ChargeTimers(int count)
    {
        RecentTimersLeft = Math.Max(0, RecentTimersLeft - Math.Max(0, count - TimersLeft));
        TimersLeft = Math.Max(0, TimersLeft - count);
    }

    /// <summary>Makes bulk operations take a step at the end of this entry. Of several requests, the largest applies.</summary>
    public void RequestStep(int percent) => StepPercent = Math.Max(StepPercent, percent);

    /// <summary>Returns the due time for a delay or an absolute time. A time in the past is clamped to now.</summary>
    public long DueTime(long? delayMs, long? runAtMs) => runAtMs is { } runAt ? Math.Max(runAt, Now) : Now + (delayMs ?? 0);

    public void MixOutcome(ulong value) => Outcome = SplitMix64.Mix(Outcome ^ value);

    /// <summary>Wakes the requests that are waiting for jobs of the queue.</summary>
    public void Wake(QueueState queue)
    {
        if (queue.WokenIn == (Output, Output.Generation))
            return;
        queue.WokenIn = (Output, Output.Generation);
        Output.QueueWakes.Add(queue.Name);
    }

    /// <summary>Returns the statistics in which a queue's jobs are counted, or null if they are not counted.</summary>
    public JobStatistics? StatisticsFor(QueueState queue) => queue.IsDeleted ? null : Statistics;

    public void ReportBacklog(QueueState queue, long backlog)
    {
        if (backlog != queue.ReportedBacklog)
            StatisticsFor(queue)?.TallyOf(queue.Name).ChangeBacklog(queue.ReportedBacklog, backlog);
        queue.ReportedBacklog = backlog;
    }

    public void Dispose() => Reply.Dispose();
}
