using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The data structures stored in a shard's pages, and the context of the entry being applied. All parts of a
/// <see cref="JobStore"/> share one instance.
/// </summary>
internal sealed class ShardState
{
    private readonly RecentUnlinks _readyUnlinks;
    private readonly RecentUnlinks _leasedUnlinks;
    private readonly RecentUnlinks _otherUnlinks;

    private RootPage _root;

    public ShardState(PageStore pages, RootPage root)
    {
        Pages = pages;
        _root = root;
        var blobs = new BlobStore(pages, PageNumber.Root, RootPage.BlobsHeader);
        Timers = new Timers(new OrderedTree(pages, PageNumber.Root, RootPage.TimersHeader));
        Quotas = new Quotas(this, RootPage.QuotasHeader, blobs);
        Admission = new QuotaAdmission(this);
        History = new JobHistory(this);
        Bytes = new QueueBytes(this, new OrderedTree(pages, PageNumber.Root, RootPage.KeptResultsHeader));
        Jobs = new JobTable(
            pages,
            PageNumber.Root,
            RootPage.JobsHeader,
            new BlobStore(pages, PageNumber.Root, RootPage.JobBlobsHeader),
            () => IsLarge,
            Bytes
        );
        Keys = new UniqueKeys(
            new HashIndex(pages, PageNumber.Root, RootPage.UniqueKeysHeader),
            Jobs,
            () => Gates,
            () => Entry.Now
        );
        Idempotency = new IdempotencyKeys(
            new RecordSlab(pages, PageNumber.Root, RootPage.IdempotencyHeader, IdempotencyRecord.RecordSize),
            new HashIndex(pages, PageNumber.Root, RootPage.IdempotencyIndexHeader),
            blobs,
            new OrderedTree(pages, PageNumber.Root, RootPage.IdempotencyEndsHeader),
            Timers
        );
        Deduplication = new DeduplicationKeys(this, RootPage.DeduplicationHeader);
        Queues = new QueueTable(
            pages,
            new RecordSlab(pages, PageNumber.Root, RootPage.QueuesHeader, QueueTable.DirectoryRecordSize),
            blobs,
            Quotas
        );
        Requests = new RequestWindows(pages, new PageNumber(root.RequestsPage));
        Operations = new Operations(this, RootPage.OperationsHeader);
        Schedules = new Schedules(pages, RootPage.SchedulesHeader, blobs, Timers, Quotas);
        NamedQueues = new NamedQueues(this, new OrderedTree(pages, PageNumber.Root, RootPage.NamedQueuesHeader));
        Queues.Created = name => Schedules.Postponed.QueueCreated(NamedQueues.HashOf(name));
        Messages = new Messages(pages, RootPage.MessagesHeader, blobs, Timers);
        Receipts = new Receipts(pages, RootPage.ReceiptsHeader, blobs);
        Dependencies = new Dependencies(pages, RootPage.DependenciesHeader, blobs, Timers, Jobs);
        Retention = new Retention(this, new OrderedTree(pages, PageNumber.Root, RootPage.KeptJobsHeader));
        Successors = new Successors(this, new OrderedTree(pages, PageNumber.Root, RootPage.SuccessorsHeader));
        Mailboxes = new Mailboxes(this, new OrderedTree(pages, PageNumber.Root, RootPage.MailboxesHeader));
        Claims = new NameClaims(this, new OrderedTree(pages, PageNumber.Root, RootPage.ClaimsHeader));
        Limits = new LimitSettings(pages, RootPage.LimitsHeader, blobs);
        LimitUses = new LimitUses(this, RootPage.LimitUsesHeader, blobs);
        Tokens = new AccessTokens(this, RootPage.TokensHeader, blobs);
        Revocations = new Revocations(pages, RootPage.RevocationsHeader, blobs);
        Audit = new AuditLog(this, RootPage.AuditHeader, blobs);
        Caller = new CurrentCaller(this);
        Text = new TextMatcher(this);
        DeadDependents = new DeadDependents(this);
        Ages = new SlotAges(Jobs.HighWater);
        Shard = new ShardId(root.Shard);
        Events = new RecentEvents(new LogIndex(root.AppliedIndex));
        _readyUnlinks = new RecentUnlinks(new LogIndex(root.AppliedIndex));
        _leasedUnlinks = new RecentUnlinks(new LogIndex(root.AppliedIndex));
        _otherUnlinks = new RecentUnlinks(new LogIndex(root.AppliedIndex));
    }

    public ShardId Shard { get; }

    public PageStore Pages { get; }

    public ref RootPage Root => ref _root;

    public VersionGates Gates => new(Root.ClusterVersion);

    /// <summary>
    /// The time to add to every period in which permits are kept for a lease request. The leader proposes that request only after
    /// it has committed and applied the entry that made the permits available.
    /// </summary>
    public long LeaseDelayMs => 3L * Root.CommitMs;

    public Timers Timers { get; }

    public JobTable Jobs { get; }

    public UniqueKeys Keys { get; }

    public IdempotencyKeys Idempotency { get; }

    public DeduplicationKeys Deduplication { get; }

    public QueueTable Queues { get; }

    public RequestWindows Requests { get; }

    public Operations Operations { get; }

    public Schedules Schedules { get; }

    public NamedQueues NamedQueues { get; }

    public Messages Messages { get; }

    public Receipts Receipts { get; }

    public Dependencies Dependencies { get; }

    public DeadDependents DeadDependents { get; }

    public SlotAges Ages { get; }

    public Successors Successors { get; }

    public Mailboxes Mailboxes { get; }

    public NameClaims Claims { get; }

    public LimitSettings Limits { get; }

    public LimitUses LimitUses { get; }

    public Quotas Quotas { get; }

    public QuotaAdmission Admission { get; }

    public QueueBytes Bytes { get; }

    public JobHistory History { get; }

    public Retention Retention { get; }

    public AccessTokens Tokens { get; }

    public Revocations Revocations { get; }

    public AuditLog Audit { get; }

    public CurrentCaller Caller { get; }

    public TextMatcher Text { get; }

    public RecentJobs Recent { get; } = new();

    public Statistics.PrefetchedStarts Prefetched { get; } = new();

    public RecentEvents Events { get; }

    /// <summary>By state, how often a job has entered the same state again, which is no event. Not replicated.</summary>
    public long[] Reentries { get; } = new long[JobStates.Count];

    /// <summary>Listings of ready jobs need their items most, and leased jobs add the most, so both are separate.</summary>
    public RecentUnlinks UnlinksOf(JobState state) =>
        state switch
        {
            JobState.Ready => _readyUnlinks,
            JobState.Leased => _leasedUnlinks,
            _ => _otherUnlinks,
        };

    public ReplicatedSettings Settings { get; set; } = new();

    public EntryContext Entry { get; } = new();

    /// <summary>
    /// Returns what another shard has published, which only reads may use. It is null while an entry is applied, because the
    /// shards of different nodes are at different entries.
    /// </summary>
    public Func<ShardId, FullLimits?>? FullLimitsOf { get; set; }

    /// <summary>
    /// Whether the state exceeds its high-water mark. New jobs are then rejected, so that existing ones can still finish.
    /// </summary>
    public bool IsFull => Size.IsFull;

    public StateSize Size => new(Pages.AllocatedPages, Root.JobBytes, Settings.StateHighWaterPages);

    public bool HasRoomForQueue => Queues.Count < Settings.MaxQueues;

    public ShardRoom Room => new(Math.Max(0, Settings.MaxQueues - Queues.Count), Size.IsNearlyFull, Size.IsOverfull);

    public bool IsLarge => Pages.AllocatedPages >= Settings.LargeStatePages;

    /// <summary>
    /// Returns the district (the set of pages) in which to store jobs that are due at <paramref name="runAt"/>. See
    /// <see cref="DueTimeClustering"/>.
    /// </summary>
    public int DistrictOf(long runAt) => DueTimeClustering.Of(runAt, Entry.Now, Pages.AllocatedPages, Settings);

    /// <summary>Returns the shard that owns a queue. Requires that the first leader has set the number of shards.</summary>
    public ShardId ShardOf(ReadOnlySpan<byte> queue) => QueueName.ShardOf(queue, Settings.Shards);

    /// <summary>Returns whether the queue is known to belong to this shard.</summary>
    public bool IsOwn(ReadOnlySpan<byte> queue) => Settings.Shards > 0 && ShardOf(queue) == Shard;

    /// <summary>Gives up a job's references to its dependencies, so that their results need not be kept for it.</summary>
    public void Unlink(long slot, in JobRecord job)
    {
        var stored = new StoredDependencies(Jobs.Rare(job).DependsOn);
        Entry.Work.AddSteps(stored.Count);
        Bytes.Add(job, -stored.Count * QueueBytes.PerDependency);
        for (int i = 0; i < stored.Count; i++)
        {
            Bytes.DropResult(job, Dependencies[stored[i]]);
            Dependencies.RemoveDependent(
                stored[i],
                DependencyLink.OfJob(stored[i], job.Sequence, slot, stored.RunsAfterFailureOf(i))
            );
        }
    }

    /// <summary>Evaluates the filter conditions that need more than the job's record, the cheapest first.</summary>
    public bool MatchesDetails(scoped in JobFilter filter, in JobRecord job)
    {
        if (!filter.AllowsId(Shard, job.Sequence))
            return false;
        long searchedBefore = Text.SearchedBytes;
        bool matches = Jobs.MatchesDetails(filter, job) && Text.Matches(filter, job);
        bool readsRun = !filter.Worker.IsEmpty || filter.TestsFailureTime;
        Entry.Work.AddCopied(job.Rare.Length + (readsRun ? job.Run.Length : 0) + Text.SearchedBytes - searchedBefore);
        Entry.Work.AddSteps(Math.Max(0, filter.TagCount - 1));
        return matches;
    }

    /// <summary>
    /// Queues a command for another shard (see <see cref="ShardMessages"/>). <paramref name="content"/> is the part of the
    /// command that follows its envelope.
    /// </summary>
    public void Send(ShardId to, CommandType type, ReadOnlySpan<byte> content)
    {
        Entry.Work.AddCopied(content.Length);
        Messages.Add(++Root.LastSequence, to, type, content);
    }

    /// <summary>
    /// Looks up a job by an id that may be invalid, such as one from a client. Returns false for a job of a deleted queue, and
    /// for a removed job whose record is kept only to hold its unique key.
    /// </summary>
    public bool TryFind(in JobId id, out JobRecord job)
    {
        job = default;
        return id.Shard == Shard
            && Jobs.TryLoad(id.Slot, id.Sequence, out job)
            && !job.Has(JobFlags.Ghost)
            && !Queues.At(job.Queue).IsDeleted;
    }

    /// <summary>Returns the 48-bit hash that identifies a group or named limit.</summary>
    public long NumberOf(ReadOnlySpan<byte> name) => (long)(StableHash.Hash64(name, Root.HashSeed, 0) >> 16);

    /// <summary>The timestamp of the current entry or, for a read between entries, of the last one.</summary>
    public long Now => Math.Max(Entry.Now, Root.LastTimestampMs);

    /// <summary>
    /// Returns the limits that a job needs: its own, then those of its queue (see <see cref="LimitNames"/>).
    /// </summary>
    public byte[] AllLimitsOf(in JobRecord job) =>
        LimitNames.Union(Jobs.LimitsOf(job), Queues.At(job.Queue).Settings.Defaults.Limits);

    /// <summary>Returns the job's version as exposed by the API.</summary>
    public long VersionOf(in JobRecord job) => Root.VersionsBefore + job.Version;
}
