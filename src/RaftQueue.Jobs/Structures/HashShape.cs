using System.Numerics;

namespace RaftQueue.Jobs.Structures;

/// <summary>Maps a hash to a bucket of a <see cref="HashIndex"/>. The mapping depends only on the number of buckets.</summary>
/// <remarks>
/// There are 2^n groups. The lowest n bits of a hash select its group, and the remaining bits, read from the lowest, form a
/// fraction that gives its position within the group. A group has 2, 3 or 4 buckets, which divide that range equally. Growth adds
/// a third bucket to each group in turn, and then a fourth. Once all groups have four, each becomes two groups of two without
/// moving any entry. The fullest bucket therefore holds at most 1.5 times as much as the emptiest (4/3 in the second round),
/// compared with twice as much in plain linear hashing.
/// </remarks>
internal readonly struct HashShape
{
    /// <summary>
    /// The maximum number of buckets in a group, which is the set of buckets whose entries are redistributed together when the
    /// index grows or shrinks.
    /// </summary>
    public const int MaxGroup = 4;

    private readonly int _groupBits;

    public HashShape(uint buckets)
    {
        Buckets = buckets;
        _groupBits = Math.Max(BitOperations.Log2(buckets | 1) - 1, 0);
        uint groups = 1u << _groupBits;
        GroupSize = buckets < 2 ? (int)buckets : (int)(buckets >> _groupBits);
        Expanded = buckets < 2 ? 0 : buckets & (groups - 1);
    }

    public uint Buckets { get; }

    /// <summary>
    /// The index of the bucket group that gains a bucket next as the hash table grows. Groups with a lower index have already
    /// grown, and have <see cref="GroupSize"/> + 1 buckets.
    /// </summary>
    public uint Expanded { get; }

    /// <summary>
    /// The number of buckets in each bucket group that has not grown yet in the current round. A round of growth adds one bucket
    /// to every group, one group at a time.
    /// </summary>
    public int GroupSize { get; }

    /// <summary>
    /// The entry count above which the index adds a bucket. Buckets are added to one bucket group after another, and the
    /// threshold rises along the way: the first group grows when it is 80% full, and the last when it is about 95% full.
    /// </summary>
    public long ExpandAbove => (long)GroupSize * BucketPage.Capacity * ((80L << _groupBits) + 15L * Expanded) / 100;

    /// <summary>
    /// The entry count below which the last bucket is removed, which is 25% below the count at which it was added.
    /// </summary>
    public long ContractBelow => Buckets < 2 ? 0 : new HashShape(Buckets - 1).ExpandAbove * 3 / 4;

    public uint BucketOf(uint hash)
    {
        uint group = hash & ((1u << _groupBits) - 1);
        int size = group < Expanded ? GroupSize + 1 : GroupSize;
        uint column = (uint)((ulong)ReverseBits(hash >> _groupBits) * (uint)size >> 32);
        // As the hash table grows, a group of four buckets splits into two groups: the buckets at even positions (columns), and
        // those at odd positions. Mapping the first half of the hash range to the even positions lets that split happen without
        // moving entries.
        if (size == MaxGroup)
            column = ((column & 1) << 1) | (column >> 1);
        return BucketIn(group, (int)column);
    }

    public uint BucketIn(uint group, int column) => ((uint)column << _groupBits) + group;

    private static uint ReverseBits(uint bits)
    {
        bits = ((bits >> 1) & 0x55555555) | ((bits & 0x55555555) << 1);
        bits = ((bits >> 2) & 0x33333333) | ((bits & 0x33333333) << 2);
        bits = ((bits >> 4) & 0x0F0F0F0F) | ((bits & 0x0F0F0F0F) << 4);
        return System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(bits);
    }
}
