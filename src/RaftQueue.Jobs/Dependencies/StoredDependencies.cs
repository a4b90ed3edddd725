using System.Buffers.Binary;

namespace RaftQueue.Jobs.State;

/// <summary>
/// A job's dependencies in its <see cref="RareFields"/>: one byte for <c>onDependencyFailure</c>, then the slot of each
/// <see cref="DependencyRecord"/> as 8 bytes, little endian, in the order of <c>dependsOn</c>. Empty if the job has none.
/// </summary>
internal readonly ref struct StoredDependencies(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public int Count => _bytes.Length / sizeof(long);

    public bool RunsAfterFailure => _bytes is [not 0, ..];

    public long this[int index] => BinaryPrimitives.ReadInt64LittleEndian(_bytes[(1 + (index * sizeof(long)))..]);

    /// <summary>Returns this list with more records appended.</summary>
    public byte[] Append(IReadOnlyList<long> records, bool runsAfterFailure)
    {
        byte[] appended = new byte[1 + ((Count + records.Count) * sizeof(long))];
        _bytes.CopyTo(appended);
        appended[0] = runsAfterFailure ? (byte)1 : (byte)0;
        for (int i = 0; i < records.Count; i++)
            BinaryPrimitives.WriteInt64LittleEndian(appended.AsSpan(1 + ((Count + i) * sizeof(long))), records[i]);
        return appended;
    }
}
