namespace RaftQueue.Primitives;

/// <summary>
/// A file wrapper that fails every sync after the first failed one. Several loops share a file, and the kernel reports a
/// write-back error only once, so another loop's sync could succeed although its data was lost. This class enforces the rule for
/// both real and simulated disks.
/// </summary>
/// <param name="file">The wrapped file, which is disposed with this instance.</param>
/// <param name="path">The path to use in error messages.</param>
public sealed class LatchedFile(IDiskFile file, string path) : IDiskFile
{
    private readonly Lock _syncing = new();
    private DiskException? _failed;

    public static LatchedFile Open(IDisk disk, string path, bool create) => new(disk.Open(path, create), path);

    public long Length => file.Length;

    public int ReadAt(long offset, Span<byte> buffer) => file.ReadAt(offset, buffer);

    public void WriteAt(long offset, ReadOnlySpan<byte> data) => file.WriteAt(offset, data);

    public void WriteGatherAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts) => file.WriteGatherAt(offset, parts);

    public void WriteDirectAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts) => file.WriteDirectAt(offset, parts);

    public void DataSync()
    {
        lock (_syncing)
        {
            ThrowIfFailed();
            try
            {
                file.DataSync();
            }
            catch (DiskException failure)
            {
                _failed = failure;
                throw;
            }
        }
    }

    public void Allocate(long length)
    {
        // Allocate also syncs the file, so its failure makes all later syncs fail too. The exception is a full disk, the only
        // failure that leaves earlier writes intact.
        lock (_syncing)
        {
            ThrowIfFailed();
            try
            {
                file.Allocate(length);
            }
            catch (DiskException failure) when (!failure.IsDiskFull || failure.IsSync)
            {
                _failed = failure;
                throw;
            }
        }
    }

    public void SetLength(long length) => file.SetLength(length);

    public bool TryReadNow(long offset, Span<byte> buffer) => file.TryReadNow(offset, buffer);

    public void Advise(DiskAdvice advice, long offset, long length) => file.Advise(advice, offset, length);

    public void Dispose() => file.Dispose();

    private void ThrowIfFailed()
    {
        if (_failed is { } before)
            throw new DiskException(before.Call, path, before.Errno);
    }
}
