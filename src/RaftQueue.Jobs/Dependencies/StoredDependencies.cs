using System.Buffers.Binary;

namespace RaftQueue.Jobs;

/// <summary>
/// A job's dependencies in its <see cref="RareFields"/>: one byte for the <c>onDependencyFailure</c> with which the job was
/// enqueued, then the slot of each <see cref="DependencyRecord"/> as 8 bytes, little endian, in the order of <c>dependsOn</c>.
/// The dependencies that releases have added (waits) come last, and have flags in their high bits. Empty if the job has none.
/// </summary>
internal readonly ref struct StoredDependencies(ReadOnlySpan<byte> bytes)
{
    private const long InWait = 1L << 62;
    private const long BeginsWait = 1L << 61;
    private const long WaitRunsAfterFailure = 1L << 60;

    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public int Count => _bytes.Length / sizeof(long);

    /// <summary>The policy for the dependencies with which the job was enqueued.</summary>
    public bool RunsAfterFailure => _bytes is [not 0, ..];

    public bool HasWaits => Count > 0 && Has(Count - 1, InWait);

    /// <summary>The policy for the dependencies that can still block the job.</summary>
    public bool ToleratesFailure => Count > 0 && RunsAfterFailureOf(Count - 1);

    public long this[int index] => Entry(index) & (WaitRunsAfterFailure - 1);

    public bool RunsAfterFailureOf(int index) => Has(index, InWait) ? Has(index, WaitRunsAfterFailure) : RunsAfterFailure;

    /// <summary>Returns the index at which the last wait begins, or 0 if there is none.</summary>
    public int FindFirstUnsettled()
    {
        int index = HasWaits ? Count - 1 : 0;
        while (index > 0 && !Has(index, BeginsWait))
            index--;
        return index;
    }

    /// <summary>Returns this list, which must have no waits, with more records appended.</summary>
    public byte[] Append(IReadOnlyList<long> records, bool runsAfterFailure)
    {
        byte[] appended = AppendEntries(records, flags: 0);
        appended[0] = runsAfterFailure ? (byte)1 : (byte)0;
        return appended;
    }

    public byte[] AppendWait(IReadOnlyList<long> records, bool runsAfterFailure) =>
        AppendEntries([records[0] | BeginsWait, .. records.Skip(1)], InWait | (runsAfterFailure ? WaitRunsAfterFailure : 0));

    public ReadOnlySpan<byte> WithoutWaits()
    {
        int count = 0;
        while (count < Count && !Has(count, InWait))
            count++;
        return count == 0 ? default : _bytes[..OffsetOf(count)];
    }

    private static int OffsetOf(int index) => 1 + (index * sizeof(long));

    private long Entry(int index) => BinaryPrimitives.ReadInt64LittleEndian(_bytes[OffsetOf(index)..]);

    private bool Has(int index, long flag) => (Entry(index) & flag) != 0;

    private byte[] AppendEntries(IReadOnlyList<long> entries, long flags)
    {
        byte[] appended = new byte[OffsetOf(Count + entries.Count)];
        _bytes.CopyTo(appended);
        for (int i = 0; i < entries.Count; i++)
            BinaryPrimitives.WriteInt64LittleEndian(appended.AsSpan(OffsetOf(Count + i)), entries[i] | flags);
        return appended;
    }
}
