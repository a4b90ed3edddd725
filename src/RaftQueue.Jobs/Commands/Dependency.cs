using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>A reference to a job that another job depends on, as an item of a <see cref="DependencyList"/>.</summary>
public readonly record struct Dependency
{
    /// <summary>
    /// The index of an earlier job in the same enqueue command. It is used when <see cref="Slot"/> is 0, which means that the
    /// dependency has no id yet.
    /// </summary>
    public int EarlierJob { get; init; }

    public ulong Sequence { get; init; }

    public long Slot { get; init; }

    /// <summary>The dependency's shard, or -1 for the shard that holds the list.</summary>
    public int Shard { get; init; }

    /// <summary>
    /// In an <see cref="AwaitCommand"/>, the subscription number that the sending shard chose to identify reports about this job.
    /// Otherwise 0.
    /// </summary>
    public ulong Number { get; init; }

    public void Write(in MessagePackWriter writer)
    {
        if (Slot == 0)
        {
            writer.WriteArrayHeader(1);
            writer.WriteInt64(EarlierJob);
            return;
        }

        writer.WriteArrayHeader(
            Number != 0 ? 4
            : Shard >= 0 ? 3
            : 2
        );
        writer.WriteUInt64(Sequence);
        writer.WriteInt64(Slot);
        if (Shard >= 0)
            writer.WriteInt64(Shard);
        if (Number != 0)
            writer.WriteUInt64(Number);
    }
}
