using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Applies the entries of one shard's log, and hashes everything that they produce.</summary>
internal sealed class LogReplay : IDisposable
{
    public const string CheckpointPath = "/data/checkpoint";

    private const int MaxHashedMessages = 32;

    private readonly ApplyOutput _output = new() { Local = Replica.Local };
    private readonly CheckpointFile _file;
    private readonly PageStore _pages;

    /// <summary>Starts from the checkpoint on the disk, or from an empty state if there is none.</summary>
    public LogReplay(FakeDisk disk, ShardId shard)
    {
        _file = CheckpointFile.OpenOrCreate(disk, CheckpointPath, new CheckpointOptions { ExtentBytes = 64 * 4096 });
        bool isNew = _file.Newest is null;
        _pages = isNew ? PageStore.Create(new PageStoreOptions(), _file) : _file.Load(new PageStoreOptions());
        Store = isNew ? JobStore.Create(_pages, shard) : JobStore.Open(_pages);
    }

    public JobStore Store { get; }

    /// <summary>The types of the commands that have had the result <see cref="ResultCode.Ok"/>.</summary>
    public HashSet<CommandType> Succeeded { get; } = [];

    public static FakeDisk NewDisk()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        return disk;
    }

    public static EntryHeader HeaderOf(ReadOnlySpan<byte> entry)
    {
        Assert.True(EntryHeader.TryRead(entry, out EntryHeader header), "the entry's header cannot be read");
        return header;
    }

    public static List<CommandType> TypesIn(byte[] entry)
    {
        List<CommandType> types = [];
        ReadOnlySpan<byte> commands = entry.AsSpan(EntryHeader.Size);
        while (CommandFrame.TryTake(ref commands, out CommandFrame frame))
            types.Add((CommandType)frame.Type);
        return types;
    }

    /// <summary>
    /// Applies an entry and returns the checksums of all pages, of the results on the origin node, and of the pending messages to
    /// other shards. Pages are checked after every entry, because a later entry can erase a difference that a checkpoint in
    /// between would contain.
    /// </summary>
    public (uint Pages, uint Results, uint Messages) Apply(byte[] entry)
    {
        Assert.True(EntryHeader.HasValidChecksum(entry), "the entry's checksum is invalid");
        List<CommandType> types = TypesIn(entry);
        if (types is [(CommandType)CommandFrame.RestoredMembershipType])
            Store.SkipNumbersAfterRestore();
        _output.Clear();
        Store.Apply(HeaderOf(entry), entry, _output);
        foreach (
            (CommandType type, ResultCode code) in types
                .Where(type => (ushort)type >= CommandFrame.FirstJobType)
                .Zip(_output.Codes)
        )
        {
            if (code == ResultCode.Ok)
                Succeeded.Add(type);
        }

        uint results = _output.CheckpointStarted ? 1u : 0u;
        foreach (CommandResult result in _output.Results)
            results = Crc32C.Append(results, _output.Encoded(result));
        uint messages = 0;
        foreach (ShardMessage message in Store.Messages().Take(MaxHashedMessages))
            messages = Crc32C.Append(messages ^ ((uint)message.Type << 16) ^ message.To.Value, message.Body);
        return (ChecksumOfPages(), results, messages);
    }

    /// <summary>Writes a checkpoint and returns its page root.</summary>
    public ulong WriteCheckpoint()
    {
        var info = new CheckpointInfo
        {
            Shard = Store.Shard,
            Index = Store.AppliedIndex,
            Term = Store.AppliedTerm,
            TimestampMs = Store.LastTimestampMs,
            StateHash = Store.StateHash,
        };
        using CheckpointWriter writer = _file.BeginWrite(_pages.Freeze(info));
        while (writer.Outcome == CheckpointOutcome.Writing)
            writer.RunOnce();
        writer.Commit();
        return _file.RootHash;
    }

    public void Dispose()
    {
        Store.Dispose();
        _output.Dispose();
        _pages.Dispose();
        _file.Dispose();
    }

    private uint ChecksumOfPages()
    {
        uint checksum = 0;
        for (uint number = 1; number <= _pages.AllocatedPages + _pages.FreePages; number++)
        {
            if (!_pages.IsAllocated(new PageNumber(number)))
                continue;
            using PageHandle page = _pages.Pin(new PageNumber(number), PageIntent.Read);
            checksum = Crc32C.Append(checksum ^ number, page.Read);
        }

        return checksum;
    }
}
