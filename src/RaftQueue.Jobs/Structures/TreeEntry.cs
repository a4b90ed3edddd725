namespace RaftQueue.Jobs.Structures;

/// <summary>An entry of an <see cref="OrderedTree"/>, ordered by time, then sequence, then value.</summary>
/// <param name="Time">Unix milliseconds, from 0 to 2^48 - 1.</param>
/// <param name="Sequence">From 0 to 2^56 - 1.</param>
/// <param name="Value">Usually a slot, from 0 to 2^48 - 1.</param>
public readonly record struct TreeEntry(long Time, long Sequence, long Value)
{
    public const long MaxTime = (1L << 48) - 1;

    public const long MaxSequence = (1L << 56) - 1;

    public const long MaxValue = (1L << 48) - 1;

    public bool IsBefore(in TreeEntry other) => TreeKey.From(this).IsLessThan(TreeKey.From(other));
}
