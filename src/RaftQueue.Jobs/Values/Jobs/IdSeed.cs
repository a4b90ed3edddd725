using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The random bits that separate the ids of a new or restored shard from those of every other cluster. Two clusters issue the
/// same id only if their sequences overlap and their tags are equal. See docs/decisions/0044-ids-never-repeat.md.
/// </summary>
public readonly struct IdSeed
{
    private const ulong MaxInitialSequence = 1UL << 50;

    /// <summary>Steps keep a sequence below this value, because some tree keys order only sequences below 2^51.</summary>
    private const ulong MaxSkippedSequence = 7UL << 48;

    /// <summary>A slot has 46 bits, because the index of unique keys uses the next two as flags.</summary>
    private const int SlotTags = 1 << 14;

    private readonly ulong _step;

    /// <summary>
    /// Derives the seed from a cluster's first entry, which contains the time and the random incarnation of every member. The
    /// keys differ from that of the shard's secret hash seed, which ids must not reveal.
    /// </summary>
    public IdSeed(ReadOnlySpan<byte> firstEntry)
    {
        _step = StableHash.Hash64(firstEntry, key0: 1, key1: 0);
        SlotTag = (ushort)(StableHash.Hash64(firstEntry, key0: 2, key1: 0) % SlotTags);
    }

    /// <summary>The upper 14 bits of the slot of every job that this cluster creates in the shard.</summary>
    public ushort SlotTag { get; }

    /// <summary>The number after which a new shard's sequences begin, below 2^50.</summary>
    public ulong InitialSequence => _step % MaxInitialSequence;

    /// <summary>Returns how many sequences a restored shard skips at random.</summary>
    public ulong StepAfter(ulong sequence) => _step % (1 + MaxStepAfter(sequence));

    /// <summary>Returns 1/256 of the remaining range, which no succession of such steps can therefore exhaust.</summary>
    public static ulong MaxStepAfter(ulong sequence) => (MaxSkippedSequence - Math.Min(sequence, MaxSkippedSequence)) / 256;
}
