namespace RaftQueue.Jobs.Structures;

/// <summary>An entry of an <see cref="OrderedTree"/>, ordered by its three fields in turn.</summary>
/// <param name="Major">From 0 to 2^48 - 1, for example a time in Unix milliseconds.</param>
/// <param name="Minor">From 0 to 2^56 - 1, for example a job's sequence number.</param>
/// <param name="Value">From 0 to 2^48 - 1, usually a slot.</param>
public readonly record struct TreeEntry(long Major, long Minor, long Value)
{
    public const long MaxMajor = (1L << 48) - 1;

    public const long MaxMinor = (1L << 56) - 1;

    public const long MaxValue = (1L << 48) - 1;

    public bool IsBefore(in TreeEntry other) => TreeKey.From(this).IsLessThan(TreeKey.From(other));
}
