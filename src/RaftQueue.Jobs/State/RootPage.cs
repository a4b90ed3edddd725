using System.Runtime.InteropServices;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The shard's counters, as stored at the start of the root page (little endian). The state machine modifies a copy and writes it
/// back at the end of each entry. The rest of the page holds the settings and the headers of the shard's data structures, which
/// each structure maintains itself.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)] // no padding, whose bytes the runtime would not have to preserve
internal struct RootPage
{
    public const int JobsHeader = 512;
    public const int BlobsHeader = 576;
    public const int TimersHeader = 640;
    public const int UniqueKeysHeader = 704;
    public const int IdempotencyHeader = 768;
    public const int IdempotencyIndexHeader = 832;
    public const int OperationsHeader = 896;
    public const int JobBlobsHeader = 960;
    public const int QueuesHeader = 1024;
    public const int SchedulesHeader = 1152;
    public const int IdempotencyEndsHeader = 1216;
    public const int MessagesHeader = 1280;
    public const int DependenciesHeader = 1344;
    public const int LimitsHeader = 1472;
    public const int LimitUsesHeader = 1536;
    public const int ReceiptsHeader = 2048;
    public const int ClaimsHeader = 2240;
    public const int TokensHeader = 2304;
    public const int RevocationsHeader = 2368;
    public const int AuditHeader = 2432;
    public const int SuccessorsHeader = 2560;
    public const int NamedQueuesHeader = 2624;
    public const int QuotasHeader = 2688;
    public const int KeptResultsHeader = 2752;
    public const int MailboxesHeader = 2816;
    public const int KeyLinesHeader = 2880;
    public const int KeptJobsHeader = 2944;
    public const int SkipCountsHeader = 3008;
    public const int DeduplicationHeader = 3072;

    private const ulong Magic = 0x30_31_73_62_6f_4a_51_52; // "RQJobs10"
    private const int SettingsField = 256;

    private ulong _magic;
    public long AppliedIndex;
    public long AppliedTerm;
    public long LastTimestampMs;
    public ulong StateHash;

    /// <summary>The last sequence that was issued or skipped (see <see cref="IdSeed"/>).</summary>
    public ulong LastSequence;

    /// <summary>The fencing token of the newest lease. Each term raises it to the time in Unix microseconds.</summary>
    public ulong LastFence;

    /// <summary>
    /// An offset that is added to every job's version. A restore from a backup raises it, so that versions issued by the original
    /// cluster are not reused (see <see cref="JobStore.SkipNumbersAfterRestore"/>).
    /// </summary>
    public long VersionsBefore;

    /// <summary>
    /// The seed for hashing keys and names, which keeps clients from predicting collisions. It is derived from the first log
    /// entry, which contains random member ids, and is 0 before that entry.
    /// </summary>
    public ulong HashSeed;

    /// <summary>
    /// The number of the page in which <see cref="RequestWindows"/> tracks applied requests to detect duplicates.
    /// </summary>
    public uint RequestsPage;
    public ushort Shard;

    public DeliveryPause Delivery;

    /// <summary>
    /// The total time between backups and their restores, during which idempotency keys do not age. See
    /// <see cref="IdempotencyKeys.ClockOffsetMs"/>.
    /// </summary>
    public long IdempotencyClockOffsetMs;

    /// <summary>The number of further timers that the last entry was allowed to fire.</summary>
    public ushort TimersLeft;

    /// <summary>
    /// The version whose rules apply to this state. Every release reads it here before anything else, so it must never move.
    /// </summary>
    public byte ClusterVersion;

    /// <summary>How long a commit takes according to the last tick, or 0 if commits are fast.</summary>
    public int CommitMs;

    /// <summary>The sum of <see cref="QueueRecord.HistoryBytes"/> over all queues.</summary>
    public long HistoryBytes;

    /// <summary>The sum of <see cref="QueueRecord.JobBytes"/> over all queues.</summary>
    public long JobBytes;

    /// <summary>The number of dead jobs in all queues.</summary>
    public long DeadJobs;

    /// <summary>The number of cancelled jobs in all queues.</summary>
    public long CancelledJobs;

    /// <inheritdoc cref="IdSeed.SlotTag"/>
    public ushort SlotTag;

    /// <summary>Whether the state had jobs before its version had <see cref="KeyLines"/>.</summary>
    public bool HasJobsWithoutLines;

    /// <summary>The number of jobs in <see cref="Retention"/>'s index.</summary>
    public long KeptJobs;

    public static RootPage Create(PageStore pages, ShardId shard)
    {
        Invariant.That(Marshal.SizeOf<RootPage>() <= SettingsField, "the root fields do not overlap the settings");
        var root = new RootPage
        {
            _magic = Magic,
            Shard = shard.Value,
            RequestsPage = pages.Allocate().Value,
        };
        root.Save(pages);
        return root;
    }

    public static RootPage Open(PageStore pages)
    {
        using PageHandle handle = pages.Pin(PageNumber.Root, PageIntent.Read);
        var root = MemoryMarshal.Read<RootPage>(handle.Read);
        Invariant.That(root._magic == Magic, "the root page has the magic number of the job state");
        return root;
    }

    public static bool IsStateAt(ReadOnlySpan<byte> page, ShardId shard, LogIndex index, ulong stateHash)
    {
        var root = MemoryMarshal.Read<RootPage>(page);
        return root._magic == Magic
            && root.Shard == shard.Value
            && root.AppliedIndex == index.Value
            && root.StateHash == stateHash;
    }

    public void CountJobs(JobState state, int change)
    {
        if (state == JobState.Dead)
            DeadJobs += change;
        else if (state == JobState.Cancelled)
            CancelledJobs += change;
    }

    public readonly void Save(PageStore pages)
    {
        using PageHandle handle = pages.Pin(PageNumber.Root, PageIntent.Write);
        MemoryMarshal.Write(handle.Write, in this);
    }

    public static ReplicatedSettings ReadSettings(PageStore pages)
    {
        using PageHandle handle = pages.Pin(PageNumber.Root, PageIntent.Read);
        return ReplicatedSettings.FromArray(MemoryMarshal.Cast<byte, long>(handle.Read[SettingsField..]));
    }

    public static void WriteSettings(PageStore pages, ReplicatedSettings settings)
    {
        using PageHandle handle = pages.Pin(PageNumber.Root, PageIntent.Write);
        settings.ToArray().CopyTo(MemoryMarshal.Cast<byte, long>(handle.Write[SettingsField..]));
    }
}
