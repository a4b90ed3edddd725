using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The state of one queue. Its fields are modified in memory and written to the queue's page at the end of each entry (see
/// <see cref="Save"/>). The trees maintain their own headers in that page.
/// </summary>
internal sealed class QueueState(QueueTable table, PageStore pages, PageNumber page, byte[] name)
{
    public const int Priorities = JobLimits.MaxPriority + 1;

    private const int ScheduledField = 0;
    private const int RetriesField = ScheduledField + LsmTree.HeaderSize;
    private const int ReturnedField = RetriesField + LsmTree.HeaderSize;
    private const int RecordField = ReturnedField + OrderedTree.HeaderSize;
    private const int GroupsField = PageStore.PageSize - Groups.HeaderSize;
    private static readonly int StartsField = GroupsField - Unsafe.SizeOf<StartHistory>();

    private static readonly int LimitedField = StartsField - LimitWaitLists.HeaderSize;
    private static readonly int SubqueuesField = LimitedField - Subqueues.HeaderSize;
    private static readonly int GroupSizesField = SubqueuesField - OrderedTree.HeaderSize;
    private static readonly int GroupPositionsField = GroupSizesField - OrderedTree.HeaderSize;
    private static readonly int PlaceKeepersField = GroupPositionsField - OrderedTree.HeaderSize;
    private static readonly int HeldGroupsField = PlaceKeepersField - OrderedTree.HeaderSize;

    private QueueSettings? _settings;
    private Groups? _groups; // created lazily, because few queues have groups
    private GroupIndex? _placeKeepers;
    private Subqueues? _subqueues; // created lazily, for the same reason
    private LimitWaitLists? _limited; // created lazily, because few queues have named limits

    public PageNumber Page { get; } = page;

    /// <summary>The queue's name, or empty if the queue has been deleted.</summary>
    public byte[] Name { get; private set; } = name;

    public bool IsDeleted => Name.Length == 0;

    /// <summary>Jobs that are waiting for an explicit due time, ordered by that time.</summary>
    public DueTree Scheduled { get; } = new(new LsmTree(pages, page, ScheduledField), page, isRetry: false);

    public DueTree Retries { get; } = new(new LsmTree(pages, page, RetriesField), page, isRetry: true);

    /// <summary>Ready jobs that were released by a worker.</summary>
    public ReturnedJobs Returned { get; } = new(pages, page, ReturnedField);

    public Groups Groups => _groups ??= new Groups(pages, Page, GroupsField, GroupSizesField, GroupPositionsField);

    /// <summary>The jobs in the groups' wait lists that have <see cref="JobRecord.KeepsPlace"/>.</summary>
    public GroupIndex PlaceKeepers => _placeKeepers ??= new GroupIndex(new OrderedTree(pages, Page, PlaceKeepersField));

    /// <summary>The dead jobs that hold their groups.</summary>
    public GroupIndex DeadHolders => new(new OrderedTree(pages, Page, HeldGroupsField));

    public Subqueues Subqueues => _subqueues ??= new Subqueues(pages, Page, SubqueuesField);

    public LimitWaitLists Limited => _limited ??= new LimitWaitLists(pages, Page, LimitedField);

    /// <summary>Whether <c>defaults.limits</c> is set.</summary>
    public bool HasLimits => Settings.Defaults.Limits.Length > 0;

    /// <summary>The queue's stored fields. Call <see cref="QueueTable.MarkDirty"/> after changing them.</summary>
    public QueueRecord Record;

    /// <summary>
    /// Whether the queue can be removed: it has no jobs, settings or other state left, and it has received a job, been named
    /// or been deleted. A queue that is still named is kept nevertheless.
    /// </summary>
    public bool IsRemovable =>
        Record is { HeldKeys: 0, Settings.IsNone: true, Trimming: false, Paused: false, IsAdmitting: false, IsPermanent: false }
        && (Record.EnqueuedTotal > 0 || Record.WasNamed || IsDeleted)
        && !HasJobs;

    /// <summary>
    /// The queue's settings. They are parsed on first use, and again after they have been evicted from the cache.
    /// </summary>
    public QueueSettings Settings => _settings ??= table.ParseSettings(this);

    /// <summary>
    /// Whether the queue's page has been read. Until then, only <see cref="Page"/> and <see cref="Name"/> are valid.
    /// </summary>
    public bool IsLoaded { get; private set; }

    /// <summary>The queue's slot in the queue directory.</summary>
    public long DirectorySlot { get; init; }

    /// <summary>Whether the queue is in the list of queues to be saved.</summary>
    public bool Dirty { get; set; }

    /// <summary>
    /// Records when this queue was last added to a list of queues whose waiting requests must be checked: the <c>ApplyOutput</c>
    /// that holds the list, and that output's <c>Generation</c> at the time. This keeps the queue from being added twice before
    /// the output is cleared.
    /// </summary>
    public (ApplyOutput? Output, ulong Generation) WokenIn { get; set; }

    /// <summary>
    /// A hint for <see cref="HistoryPlan"/>, which is not replicated: no job of <see cref="QueueRecord.Finished"/> up to this one
    /// may be removed early. It is 0 if no such job is known.
    /// </summary>
    public long LastKeptSlot { get; set; }

    /// <summary>Another such hint: no job may be removed early before this time.</summary>
    public long NextRemovableMs { get; set; }

    /// <summary>The number of jobs that are ready, or wait only for earlier jobs of their group.</summary>
    public long Backlog => Count(JobState.Ready) + (Count(JobState.Blocked) > 0 ? Groups.WaitingCount : 0);

    /// <summary>The <see cref="Backlog"/> after the previous entry. Only the statistics use it.</summary>
    public long ReportedBacklog { get; set; }

    public ref long Count(JobState state) => ref Record.Counts[(int)state];

    public ref JobList Ready(int priority) => ref Record.Ready[priority];

    /// <summary>Returns the slot of the next ready job of this priority, or 0 if there is none.</summary>
    public long NextReady(int priority) => Returned.First(priority) is not 0 and long returned ? returned : Ready(priority).Head;

    /// <summary>Returns the slot of the next ready job, or 0 if there is none.</summary>
    public long NextReady()
    {
        long next = 0;
        if (Count(JobState.Ready) == 0)
            return next;
        for (int priority = JobLimits.MaxPriority; priority >= 0 && next == 0; priority--)
            next = NextReady(priority);
        return next;
    }

    /// <summary>The number of scheduled jobs that are waiting for a retry.</summary>
    public long Retrying => Retries.Entries.Count;

    /// <summary>
    /// The number of ready jobs that a lease request may be able to get. Jobs that have named rate or concurrency limits are left
    /// out of the count only if every one of them is waiting for an exhausted limit.
    /// </summary>
    public long Deliverable => Count(JobState.Ready) - (Record.ReadyLimited > 0 && !Limited.AnyOpen ? Record.ReadyLimited : 0);

    /// <summary>What the queue counts toward its quotas, apart from its schedules, which can outlive it.</summary>
    public QuotaUsage Usage => new(1, Record.JobBytes + Record.Settings.Length);

    public long KeptFinished => Count(JobState.Succeeded) + Count(JobState.Cancelled) - Record.KeptEventCount;

    public long Unfinished =>
        Count(JobState.Scheduled) + Count(JobState.Ready) + Count(JobState.Leased) + Count(JobState.Blocked);

    private bool HasJobs => ((ReadOnlySpan<long>)Record.Counts).ContainsAnyExcept(0L);

    /// <summary>
    /// Finds the first job after <paramref name="after"/> in one of the queue's ordered trees of jobs. <paramref name="stage"/>
    /// selects the tree, such as that of scheduled jobs or of retries.
    /// </summary>
    public bool TryNext(OperationStage stage, in TreeEntry after, out TreeEntry next) =>
        stage switch
        {
            OperationStage.Scheduled => Scheduled.Entries.TryNext(after, out next),
            OperationStage.Retries => Retries.Entries.TryNext(after, out next),
            OperationStage.Returned => Returned.TryNext(after, out next),
            OperationStage.Limited => Limited.TryNext(after, out next),
            OperationStage.Subqueues => Subqueues.TryNext(after, out next),
            _ => Groups.TryNext(after, out next),
        };

    /// <summary>
    /// Returns the queue's linked list of jobs (dead, finished, leased, blocked or ready) that <paramref name="stage"/>
    /// identifies. The stage must not be one whose jobs are stored in a tree instead.
    /// </summary>
    public ref JobList ListOf(OperationStage stage)
    {
        if (stage == OperationStage.Dead)
            return ref Record.Dead;
        if (stage == OperationStage.Finished)
            return ref Record.Finished;
        if (stage == OperationStage.KeptEvents)
            return ref Record.KeptEvents;
        if (stage == OperationStage.Leased)
            return ref Record.Leased;
        if (stage == OperationStage.Dependent)
            return ref Record.Dependent;
        return ref Ready(stage - OperationStage.Ready);
    }

    /// <summary>Records a job start in the history that is stored in the queue's page.</summary>
    public void RecordStart(long nowMs)
    {
        long? spanMs = Settings.Rate?.PerMs;
        using PageHandle handle = pages.Pin(Page, PageIntent.Write);
        MemoryMarshal.AsRef<StartHistory>(handle.Write[StartsField..]).Add(nowMs, spanMs);
    }

    /// <inheritdoc cref="StartHistory.Since"/>
    public long StartedSince(long fromMs)
    {
        using PageHandle handle = pages.Pin(Page, PageIntent.Read);
        return MemoryMarshal.AsRef<StartHistory>(handle.Read[StartsField..]).Since(fromMs);
    }

    /// <inheritdoc cref="StartHistory.FewerFrom"/>
    public long FewerStartedFrom(long starts, long spanMs)
    {
        using PageHandle handle = pages.Pin(Page, PageIntent.Read);
        return MemoryMarshal.AsRef<StartHistory>(handle.Read[StartsField..]).FewerFrom(starts, spanMs);
    }

    public void ClearName() => Name = [];

    public void EvictSettings() => _settings = null;

    public void Load()
    {
        if (IsLoaded)
            return;
        using (PageHandle handle = pages.Pin(Page, PageIntent.Read))
            Record = MemoryMarshal.Read<QueueRecord>(handle.Read[RecordField..]);
        Scheduled.Load();
        Retries.Load();
        Returned.Load();
        ReportedBacklog = Backlog;
        IsLoaded = true;
    }

    public void Save()
    {
        using PageHandle handle = pages.Pin(Page, PageIntent.Write);
        MemoryMarshal.Write(handle.Write[RecordField..], in Record);
    }
}
