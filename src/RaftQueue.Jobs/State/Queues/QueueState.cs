using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.State;

/// <summary>
/// One queue. What changes is worked on here and written to the queue's page at the end of each entry
/// (<see cref="Save"/>); the trees keep themselves in that page.
/// </summary>
internal sealed class QueueState(QueueTable table, PageStore pages, PageNumber page, byte[] name)
{
    public const int Priorities = JobLimits.MaxPriority + 1;

    private const int ScheduledField = 0;
    private const int RetriesField = ScheduledField + LsmTree.HeaderSize;
    private const int ReturnedField = RetriesField + LsmTree.HeaderSize;
    private const int RecordField = ReturnedField + OrderedTree.HeaderSize;
    private const int GroupsField = PageStore.PageSize - Groups.HeaderSize; // at the end of the page
    private static readonly int StartsField = GroupsField - Unsafe.SizeOf<StartHistory>();

    private static readonly int LimitedField = StartsField - LimitLines.HeaderSize;

    private QueueSettings? _settings;
    private Groups? _groups; // few queues have any
    private LimitLines? _limited; // likewise

    public PageNumber Page { get; } = page;

    /// <summary>Empty when the queue is deleted.</summary>
    public byte[] Name { get; private set; } = name;

    public bool IsDeleted => Name.Length == 0;

    /// <summary>Jobs that wait for a time somebody gave, by that time.</summary>
    public DueTree Scheduled { get; } = new(new LsmTree(pages, page, ScheduledField), page, isRetry: false);

    /// <summary>Jobs that wait for another attempt.</summary>
    public DueTree Retries { get; } = new(new LsmTree(pages, page, RetriesField), page, isRetry: true);

    /// <summary>Ready jobs that were handed back.</summary>
    public ReturnedJobs Returned { get; } = new(pages, page, ReturnedField);

    public Groups Groups => _groups ??= new Groups(pages, Page, GroupsField);

    public LimitLines Limited => _limited ??= new LimitLines(pages, Page, LimitedField);

    /// <summary>Whether <c>defaults.limits</c> is set.</summary>
    public bool HasLimits => Settings.Defaults.Limits.Length > 0;

    /// <summary>Whoever changes it says so (<see cref="QueueTable.MarkDirty"/>).</summary>
    public QueueRecord Record;

    /// <summary>Jobs were enqueued or it is deleted, no job is left, and nothing else is to be remembered of it.</summary>
    public bool IsUsedUp =>
        Record is { HeldKeys: 0, Settings.IsNone: true, Trimming: false, Paused: false, LettingIn: false } && (Record.EnqueuedTotal > 0 || IsDeleted) && !HasJobs;

    /// <summary>Parsed when they are first needed, and again when others needed the memory since.</summary>
    public QueueSettings Settings => _settings ??= table.ParseSettings(this);

    /// <summary>Whether this holds what its page does; before that only <see cref="Page"/> and <see cref="Name"/> mean something.</summary>
    public bool IsLoaded { get; private set; }

    /// <summary>Where it stands in the directory of queues.</summary>
    public long DirectorySlot { get; init; }

    /// <summary>Is in the list of queues to be saved.</summary>
    public bool Dirty { get; set; }

    /// <summary>The output, and its generation, that already names it among the wakes.</summary>
    public (ApplyOutput? Output, ulong Generation) WokenIn { get; set; }

    public ref long Count(JobState state) => ref Record.Counts[(int)state];

    public ref JobList Ready(int priority) => ref Record.Ready[priority];

    /// <summary>The slot of the ready job of this priority that is delivered next, 0 when there is none.</summary>
    public long NextReady(int priority) => Returned.First(priority) is not 0 and long returned ? returned : Ready(priority).Head;

    /// <summary>The slot of the ready job that is delivered next, 0 when there is none.</summary>
    public long NextReady()
    {
        long next = 0;
        if (Count(JobState.Ready) == 0) return next;
        for (int priority = JobLimits.MaxPriority; priority >= 0 && next == 0; priority--) next = NextReady(priority);
        return next;
    }

    /// <summary>Scheduled jobs that wait for another attempt.</summary>
    public long Retrying => Retries.Entries.Count;

    /// <summary>Ready jobs, without those that limits hold back where they hold back all that have any.</summary>
    public long Deliverable => Count(JobState.Ready) - (Record.ReadyLimited > 0 && !Limited.AnyOpen ? Record.ReadyLimited : 0);

    public long KeptFinished => Count(JobState.Succeeded) + Count(JobState.Cancelled);

    public long Unfinished => Count(JobState.Scheduled) + Count(JobState.Ready) + Count(JobState.Leased) + Count(JobState.Blocked);

    private bool HasJobs => ((ReadOnlySpan<long>)Record.Counts).ContainsAnyExcept(0L);

    /// <summary>The first job behind a place in the tree of a stage.</summary>
    public bool TryNext(OperationStage stage, in TreeEntry after, out TreeEntry next) => stage switch
    {
        OperationStage.Scheduled => Scheduled.Entries.TryNext(after, out next),
        OperationStage.Retries => Retries.Entries.TryNext(after, out next),
        OperationStage.Returned => Returned.TryNext(after, out next),
        OperationStage.Limited => Limited.TryNext(after, out next),
        _ => Groups.TryNext(after, out next),
    };

    /// <summary>The list of a stage that has no tree.</summary>
    public ref JobList ListOf(OperationStage stage)
    {
        if (stage == OperationStage.Dead) return ref Record.Dead;
        if (stage == OperationStage.Finished) return ref Record.Finished;
        if (stage == OperationStage.Leased) return ref Record.Leased;
        if (stage == OperationStage.Dependent) return ref Record.Dependent;
        return ref Ready(stage - OperationStage.Ready);
    }

    /// <summary>A job starts. When jobs did stays in the page.</summary>
    public void NoteStart(long nowMs)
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

    public void ForgetName() => Name = [];

    public void ForgetSettings() => _settings = null;

    public void Load()
    {
        if (IsLoaded) return;
        using (PageHandle handle = pages.Pin(Page, PageIntent.Read)) Record = MemoryMarshal.Read<QueueRecord>(handle.Read[RecordField..]);
        Scheduled.Load();
        Retries.Load();
        Returned.Load();
        IsLoaded = true;
    }

    public void Save()
    {
        using PageHandle handle = pages.Pin(Page, PageIntent.Write);
        MemoryMarshal.Write(handle.Write[RecordField..], in Record);
    }
}
