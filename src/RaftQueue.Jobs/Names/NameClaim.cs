using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The right to change the schedule or limit with a certain name, which holds until a claim with a higher ballot supersedes it.
/// Names share a fixed number of buckets, so that claims take bounded space. The default value is no claim.
/// </summary>
/// <param name="Value">The ballot in the high bits, and the bucket in the low 10 bits.</param>
public readonly record struct NameClaim(ulong Value)
{
    private const int BucketBits = 10;
    private const int BucketMask = (1 << BucketBits) - 1;

    public int Bucket => (int)(Value & BucketMask);

    public long Ballot => (long)(Value >> BucketBits);

    public bool IsNone => Value == 0;

    public static int BucketOf(ReadOnlySpan<byte> name) => (int)(StableHash.Hash64(name) & BucketMask);

    public static NameClaim Of(int bucket, long ballot) => new(((ulong)ballot << BucketBits) | (uint)bucket);
}
