namespace RaftQueue.Primitives;

/// <summary>An open file. Different threads may read and write at different offsets concurrently.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>The alignment that <see cref="WriteDirectAt"/> requires. It is a multiple of the common sector sizes.</summary>
    const int DirectBlockBytes = 4096;

    /// <summary>The size of the file in bytes.</summary>
    long Length { get; }

    /// <summary>
    /// Fills <paramref name="buffer"/> and returns the number of bytes read, which is smaller than the buffer only at the end of
    /// the file.
    /// </summary>
    int ReadAt(long offset, Span<byte> buffer);

    /// <summary>
    /// Fills <paramref name="buffer"/> if the data is in the page cache, so that the read does not wait for the disk. Returns
    /// false on any failure; the buffer's contents are then undefined, and <see cref="ReadAt"/> reports any error. The call
    /// blocks on file systems that do not support non-blocking reads.
    /// </summary>
    bool TryReadNow(long offset, Span<byte> buffer);

    /// <summary>Writes all of <paramref name="data"/>. The write is not durable until <see cref="DataSync"/> returns.</summary>
    void WriteAt(long offset, ReadOnlySpan<byte> data);

    /// <summary>Writes the parts consecutively, using as few system calls as possible.</summary>
    void WriteGatherAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts);

    /// <summary>
    /// Like <see cref="WriteGatherAt"/>, but bypasses the page cache if the system supports direct I/O. That costs less CPU time,
    /// but waits for the disk, as will the first read of the data. The offset and the total length must be multiples of
    /// <see cref="DirectBlockBytes"/>. The write is still not durable until <see cref="DataSync"/> returns, and after a failure,
    /// any of its sectors may have been written. No other write to the file may run concurrently.
    /// </summary>
    void WriteDirectAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts);

    /// <summary>
    /// Calls fdatasync, which returns only when all earlier writes are on stable storage. If it throws, the state of those writes
    /// is unknown and the sync must not be retried.
    /// </summary>
    void DataSync();

    /// <summary>
    /// Extends the file to at least <paramref name="length"/> bytes with allocated blocks that read as zeros, and syncs the file
    /// and its size. Throws <see cref="DiskException"/> with <see cref="DiskException.IsDiskFull"/> set if there is not enough
    /// space.
    /// </summary>
    void Allocate(long length);

    /// <summary>Truncates or sparsely extends the file to <paramref name="length"/> bytes.</summary>
    void SetLength(long length);

    /// <summary>
    /// Gives the page cache a hint about <paramref name="length"/> bytes at <paramref name="offset"/> (0 means up to the end of
    /// the file). The hint does not affect the file's contents, so this call never fails and never waits for a read.
    /// </summary>
    void Advise(DiskAdvice advice, long offset, long length);
}
