using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

public sealed class ModelQueue
{
    public string Name { get; init; } = "";

    public ModelSettings Settings { get; } = new();

    /// <summary>In the order of delivery, one line for each priority: those that were handed back stand in front.</summary>
    public LinkedList<ModelJob>[] Ready { get; } = [.. Enumerable.Range(0, JobLimits.MaxPriority + 1).Select(_ => new LinkedList<ModelJob>())];

    /// <summary>
    /// Ready jobs with named limits, in the order in which a purge finds them. Of one line those that were handed back stand in front by their sequence, the
    /// others in the order in which they became ready.
    /// </summary>
    public SortedSet<(long Line, int Priority, bool IsNew, long Turn, ulong Sequence)> Limited { get; } = [];

    /// <summary>The last turn that one of them got.</summary>
    public long LastLimited { get; set; }

    /// <summary>Earlier values of <c>groupConcurrency</c>, and when each was replaced (Unix ms).</summary>
    public List<(long Value, long UntilMs)> FormerGroupConcurrency { get; } = [];

    /// <summary>How many jobs of each group have a place.</summary>
    public Dictionary<string, int> Places { get; } = [];

    /// <summary>The jobs that wait for their group: in the order in which a purge finds them, those of one group in the order in which they became due.</summary>
    public SortedSet<(long Group, long Place, ulong Sequence)> Blocked { get; } = [];

    /// <summary>The jobs that wait for others.</summary>
    public LinkedList<ModelJob> Dependent { get; } = new();

    /// <summary>The last place in line that was given out.</summary>
    public long LastInLine { get; set; }

    /// <summary>The group up to which jobs were let in since there are more places than before; null when that is done.</summary>
    public long? LetInThrough { get; set; }

    /// <summary>Succeeded and cancelled, in the order in which they finished.</summary>
    public LinkedList<ModelJob> Finished { get; } = new();

    /// <summary>In the order in which they died.</summary>
    public LinkedList<ModelJob> Dead { get; } = new();

    /// <summary>Scheduled and not retrying, by when they are to run and the order of enqueue.</summary>
    public SortedSet<(long RunAt, ulong Sequence)> Scheduled { get; } = [];

    /// <summary>Those that wait for their next attempt, in the same order.</summary>
    public SortedSet<(long RunAt, ulong Sequence)> Retries { get; } = [];

    /// <summary>In the order in which queues were made; never used twice.</summary>
    public int Number { get; init; }

    /// <summary>It keeps more finished jobs than it may, and forgets them one by one.</summary>
    public bool IsTrimming { get; set; }

    /// <summary>Nobody sees it or its jobs any more; what is leased goes when its token is used or its lease ends.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>No job is leased.</summary>
    public bool IsPaused { get; set; }

    public ModelRate? Rate { get; set; }

    public ModelStarts Starts { get; } = new();

    /// <summary>When it is looked at for the next permit.</summary>
    public long? PermitAt { get; set; }

    /// <summary>Unique keys, also those of jobs that are forgotten.</summary>
    public long KeysHeld { get; set; }

    public long[] Counts { get; } = new long[JobStates.Count];

    public long Unfinished => Counts.Where((_, state) => !((JobState)state).IsFinished()).Sum();

    public long Enqueued { get; set; }

    public long Succeeded { get; set; }

    public long Failed { get; set; }

    public SortedSet<(long RunAt, ulong Sequence)> Waiting(bool retrying) => retrying ? Retries : Scheduled;

    /// <summary>Some job's time has come that is not ready yet.</summary>
    public bool HasDue(long now) => IsDue(Scheduled, now) || IsDue(Retries, now);

    /// <summary>The first whose time has come of those that are not ready yet, null for none.</summary>
    public ulong? FirstDue(long now)
    {
        bool scheduled = IsDue(Scheduled, now);
        bool retry = IsDue(Retries, now);
        if (!scheduled && !retry) return null;
        if (!retry || (scheduled && Scheduled.Min.CompareTo(Retries.Min) < 0)) return Scheduled.Min.Sequence;
        return Retries.Min.Sequence;
    }

    private static bool IsDue(SortedSet<(long RunAt, ulong Sequence)> line, long now) => line.Count > 0 && line.Min.RunAt <= now;

    /// <summary>The next to be delivered of those without named limits.</summary>
    public ModelJob? FirstReady => Ready.LastOrDefault(line => line.Count > 0)?.First!.Value;

    /// <summary>The ready job that may claim permits because it needs several.</summary>
    internal ModelJob? Nominee { get; set; }

    /// <summary>A younger job that needs fewer permits has overtaken the nominee.</summary>
    internal bool IsNomineeOvertaken { get; set; }

    internal string Text(long? oldestReadyAt, IEnumerable<(string Limit, long Jobs)> heldBy) =>
        Shots.Queue(Name, Counts, oldestReadyAt, Enqueued, Succeeded, Failed, Retries.Count, IsPaused) + Shots.HeldBy(heldBy)
        + Settings;
}
