using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>What stands in the pages of a shard, structure by structure, and the entry that is changing it. All parts of a <see cref="JobStore"/> share it.</summary>
internal sealed class ShardState
{
    private RootPage _root;

    public ShardState(PageStore pages, RootPage root)
    {
        Pages = pages;
        _root = root;
        var blobs = new BlobStore(pages, PageNumber.Root, RootPage.BlobsHeader);
        Timers = new Timers(new OrderedTree(pages, PageNumber.Root, RootPage.TimersHeader));
        Jobs = new JobTable(pages, PageNumber.Root, RootPage.JobsHeader, new BlobStore(pages, PageNumber.Root, RootPage.JobBlobsHeader));
        Keys = new UniqueKeys(new HashIndex(pages, PageNumber.Root, RootPage.UniqueKeysHeader), Jobs);
        Idempotency = new IdempotencyKeys(
            new RecordSlab(pages, PageNumber.Root, RootPage.IdempotencyHeader, IdempotencyRecord.RecordSize),
            new HashIndex(pages, PageNumber.Root, RootPage.IdempotencyIndexHeader),
            blobs,
            new OrderedTree(pages, PageNumber.Root, RootPage.IdempotencyEndsHeader),
            Timers);
        Queues = new QueueTable(pages, new RecordSlab(pages, PageNumber.Root, RootPage.QueuesHeader, QueueTable.DirectoryRecordSize), blobs);
        Requests = new RequestWindows(pages, new PageNumber(root.RequestsPage));
        Operations = new Operations(this, RootPage.OperationsHeader);
        Schedules = new Schedules(pages, RootPage.SchedulesHeader, blobs, Timers);
        Messages = new Messages(pages, RootPage.MessagesHeader, blobs, Timers);
        Receipts = new Receipts(pages, RootPage.ReceiptsHeader, blobs);
        Dependencies = new Dependencies(pages, RootPage.DependenciesHeader, blobs, Timers);
        Limits = new LimitSettings(pages, RootPage.LimitsHeader, blobs);
        LimitUses = new LimitUses(this, RootPage.LimitUsesHeader, blobs);
        Shard = new ShardId(root.Shard);
        Events = new RecentEvents(new LogIndex(root.AppliedIndex));
    }

    public ShardId Shard { get; }

    public PageStore Pages { get; }

    public ref RootPage Root => ref _root;

    public Timers Timers { get; }

    public JobTable Jobs { get; }

    public UniqueKeys Keys { get; }

    public IdempotencyKeys Idempotency { get; }

    public QueueTable Queues { get; }

    public RequestWindows Requests { get; }

    public Operations Operations { get; }

    public Schedules Schedules { get; }

    public Messages Messages { get; }

    public Receipts Receipts { get; }

    public Dependencies Dependencies { get; }

    public LimitSettings Limits { get; }

    public LimitUses LimitUses { get; }

    public RecentJobs Recent { get; } = new();

    public RecentEvents Events { get; }

    public ReplicatedSettings Settings { get; set; } = new();

    public EntryStep Entry { get; } = new();

    /// <summary>New jobs are refused, so that those that are here can be finished.</summary>
    public bool IsFull => Settings.StateHighWaterPages > 0 && Pages.AllocatedPages > Settings.StateHighWaterPages;

    public bool IsLarge => Pages.AllocatedPages >= Settings.LargeStatePages;

    /// <summary>Where jobs stand that are due then (see <see cref="DueTimeClustering"/>).</summary>
    public int DistrictOf(long runAt) => DueTimeClustering.Of(runAt, Entry.Now, Pages.AllocatedPages, Settings);

    /// <summary>Where a queue lives. Not known before the first leader has said how many shards there are.</summary>
    public ShardId ShardOf(ReadOnlySpan<byte> queue) => QueueName.ShardOf(queue, Settings.Shards);

    /// <summary>The queue is certainly one of this shard.</summary>
    public bool IsOwn(ReadOnlySpan<byte> queue) => Settings.Shards > 0 && ShardOf(queue) == Shard;

    /// <summary>Another shard is to carry out a command, of which this is what stands behind its envelope (see <see cref="Outbox"/>).</summary>
    public void Send(ShardId to, CommandType type, ReadOnlySpan<byte> content) => Messages.Add(++Root.LastSequence, to, type, content);

    /// <summary>Any id, also a made-up one. What is left of a job for its key, or of a deleted queue, is no job.</summary>
    public bool TryFind(in JobId id, out JobRecord job)
    {
        job = default;
        return id.Shard == Shard && Jobs.TryLoad(id.Slot, id.Sequence, out job) && !job.Has(JobFlags.Ghost) && !Queues.At(job.Queue).IsDeleted;
    }

    /// <summary>By what groups and named limits are known: 48 bits of a hash.</summary>
    public long NumberOf(ReadOnlySpan<byte> name) => (long)(StableHash.Hash64(name, Root.HashSeed, 0) >> 16);

    /// <summary>The stamp of the entry in flight or, for a read between entries, of the last one.</summary>
    public long Now => Math.Max(Entry.Now, Root.LastTimestampMs);

    /// <summary>The limits that a job needs: its own, then those of its queue (see <see cref="Commands.LimitNames"/>).</summary>
    public byte[] AllLimitsOf(in JobRecord job) =>
        Commands.LimitNames.Union(Jobs.LimitsOf(job), Queues.At(job.Queue).Settings.Defaults.Limits);

    /// <summary>As users see it.</summary>
    public long VersionOf(in JobRecord job) => Root.VersionsBefore + job.Version;
}
