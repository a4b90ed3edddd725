using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>A simulated disk with one checkpoint file, its page store, and the reference model of both.</summary>
internal sealed class CheckpointWorld
{
    public const string Directory = "/data/shard-0";
    public const string Path = Directory + "/checkpoint";

    // Decides when pages are written in the background, ahead of their eviction. Null if that is disabled.
    private readonly SplitMix64? _ahead;

    public static readonly CheckpointOptions Small = new()
    {
        ExtentBytes = 16 * 4096,
        SliceBytes = 8 * 4096,
        SyncBytes = 64 * 4096,
    };

    public CheckpointWorld(
        ulong seed,
        CheckpointOptions? options = null,
        int residentPages = 0,
        int stepPages = 1024,
        bool writesAhead = false
    )
    {
        _ahead = writesAhead ? new SplitMix64(seed + 1) : null;
        StoreOptions = new PageStoreOptions
        {
            MaxResidentPages = residentPages,
            CheckReads = true,
            StepPages = stepPages,
        };
        Random = new SplitMix64(seed);
        Options = options ?? Small;
        Disk = new FakeDisk(seed);
        Disk.CreateDirectory(Directory);
        File = CheckpointFile.OpenOrCreate(Disk, Path, Options);
        Store = PageStore.Create(StoreOptions, File);
        Attach();
    }

    /// <summary>Gets the options of the store. A resident page limit of 0 means no limit.</summary>
    public PageStoreOptions StoreOptions { get; }

    public SplitMix64 Random { get; }

    public CheckpointOptions Options { get; }

    public FakeDisk Disk { get; }

    public CheckpointFile File { get; private set; }

    public PageStore Store { get; private set; }

    public StateModel Model { get; private set; } = new();

    /// <summary>Gets the expected content of the most recently started checkpoints, by index.</summary>
    public Dictionary<long, StateModel> ByIndex { get; } = [];

    public long LastIndex { get; private set; }

    /// <summary>Gets the index of the last checkpoint whose commit returned.</summary>
    public long LastCommitted { get; private set; }

    public static CheckpointInfo InfoFor(long index) =>
        new()
        {
            Shard = new ShardId(3),
            Index = new LogIndex(index),
            Term = new Term(2),
            TimestampMs = 1_700_000_000_000 + index,
            StateHash = SplitMix64.Mix((ulong)index),
            Membership = [1, 2, (byte)index],
        };

    public void Churn(int steps, int pages = 40)
    {
        for (int i = 0; i < steps; i++)
        {
            Model.Step(Store, Random, pages);
            RunBackgroundWork();
            AssertBounded();
        }
    }

    public CheckpointWriter Begin()
    {
        LastIndex++;
        ByIndex[LastIndex] = Model.Clone();
        ByIndex.Remove(LastIndex - 10);
        return File.BeginWrite(Store.Freeze(InfoFor(LastIndex)));
    }

    /// <summary>Writes and commits a checkpoint, and returns its root hash.</summary>
    /// <param name="between">The number of random page operations to perform after each partial write of the checkpoint.</param>
    public ulong Checkpoint(int between = 0)
    {
        using CheckpointWriter writer = Begin();
        while (writer.RunOnce())
            Churn(between);

        Assert.Equal(CheckpointOutcome.Ready, writer.Outcome);
        writer.Commit();
        LastCommitted = LastIndex;
        return writer.RootHash;
    }

    /// <summary>
    /// Simulates a restart after a clean exit or a crash: reopens the file, loads it, and compares it with the model.
    /// </summary>
    public void Reopen()
    {
        File.Dispose();
        Store.Dispose();
        File = CheckpointFile.OpenOrCreate(Disk, Path, Options);
        Store = File.Newest is null ? PageStore.Create(StoreOptions, File) : File.Load(StoreOptions);
        Attach();
        Model = File.Newest is { } info ? ByIndex[info.Index.Value].Clone() : new StateModel();
        Model.AssertHeldBy(Store);
        if (File.Newest is { } newest)
        {
            Assert.Equal(InfoFor(newest.Index.Value), newest);
            Assert.Equal(Store.ComputeRootHash(), File.RootHash);
        }
    }

    /// <summary>
    /// Reopens the checkpoint file without comparing it with the reference model, because the file may hold a state that was
    /// installed from another node.
    /// </summary>
    public void ReopenFile()
    {
        File.Dispose();
        File = CheckpointFile.OpenOrCreate(Disk, Path, Options);
    }

    /// <summary>Randomly performs the work of the background loops that run concurrently with the apply loop.</summary>
    public void RunBackgroundWork()
    {
        if (_ahead is null)
            return;
        if (_ahead.NextBelow(3) == 0)
            Store.WriteNextBatch();
        if (_ahead.NextBelow(4) == 0)
            Store.CollectWrittenBatches();
    }

    private void Attach()
    {
        if (_ahead is not null)
            Store.AttachWriter(() => { });
    }

    /// <summary>Asserts that resident pages and reserved memory are within the configured limit.</summary>
    public void AssertBounded()
    {
        if (StoreOptions.MaxResidentPages == 0)
            return;
        PageCounters counters = Store.Counters;
        Assert.InRange(counters.ResidentPages, 1, StoreOptions.MaxResidentPages);
        Assert.True(Store.ReservedBytes <= (StoreOptions.MaxResidentPages + 512) * PageStore.PageSize);
    }

    public CheckpointCheckReport Check() => CheckpointCheck.Check(Disk, Path, _ => { });
}
