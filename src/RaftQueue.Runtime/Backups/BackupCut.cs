using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// The checkpoints that make up a backup: one open checkpoint per shard. They are kept on disk until this object is disposed, but
/// only for a limited time.
/// </summary>
internal sealed class BackupCut(int shards) : IDisposable
{
    private readonly ITransferReader?[] _readers = new ITransferReader?[shards];

    public ITransferReader? this[ShardId shard]
    {
        get => _readers[shard.Value];
        set => _readers[shard.Value] = value;
    }

    public OfferedCheckpoint CheckpointOf(ShardId shard) => CheckpointInfoCodec.Decode(this[shard]!.InfoBytes.Span)!.Value;

    public (ShardId Shard, LogIndex Index)[] Positions() =>
        [.. _readers.Select((_, i) => new ShardId((ushort)i)).Select(shard => (shard, CheckpointOf(shard).Info.Index))];

    /// <summary>
    /// Returns the log index at which the shard's checkpointed state last exchanged messages with another shard (see
    /// <see cref="JobStore.LastExchangeIndexOf"/>), or null if its root page cannot be read.
    /// </summary>
    public LogIndex? LastExchangeIndex(ShardId shard)
    {
        byte[] content = new byte[PageName.PageBytes];
        Span<bool> found = stackalloc bool[1];
        var name = PageName.Root(CheckpointOf(shard).RootHash);
        while (this[shard]!.TryRead([name], found, content, out _) && found[0])
        {
            if (name.Level == 0)
                return JobStore.LastExchangeIndexOf(content);
            // Descend the page table to the state's root page: take the first child at each level, and then the root page's entry
            // in the leaf.
            uint child = name.Level == 1 ? PageNumber.Root.Value : 0;
            name = new PageName(name.Level - 1, child, BitConverter.ToUInt64(content, (int)child * sizeof(ulong)));
        }

        return null;
    }

    public void Dispose()
    {
        foreach (ITransferReader? reader in _readers)
            reader?.Dispose();
        Array.Clear(_readers);
    }
}
