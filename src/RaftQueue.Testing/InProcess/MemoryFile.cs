using RaftQueue.Primitives;

namespace RaftQueue.Testing;

/// <summary>A file of a <see cref="MemoryDisk"/>. It is sparse, because a node preallocates 256 MiB for its log.</summary>
internal sealed class MemoryFile : IDiskFile
{
    private const int BlockBytes = 16 * 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<long, byte[]> _blocks = [];
    private long _length;

    public long Length => Volatile.Read(ref _length);

    public int ReadAt(long offset, Span<byte> buffer)
    {
        using Lock.Scope scope = _lock.EnterScope();
        int total = (int)Math.Clamp(_length - offset, 0, buffer.Length);
        for (int done = 0; done < total; )
        {
            (long number, long start) = Math.DivRem(offset + done, BlockBytes);
            Span<byte> part = buffer.Slice(done, Math.Min(total - done, BlockBytes - (int)start));
            if (_blocks.TryGetValue(number, out byte[]? block))
                block.AsSpan((int)start, part.Length).CopyTo(part);
            else
                part.Clear();
            done += part.Length;
        }

        return total;
    }

    public bool TryReadNow(long offset, Span<byte> buffer) => ReadAt(offset, buffer) == buffer.Length;

    public void WriteAt(long offset, ReadOnlySpan<byte> data)
    {
        using Lock.Scope scope = _lock.EnterScope();
        _length = Math.Max(_length, offset + data.Length);
        for (int done = 0; done < data.Length; )
        {
            (long number, long start) = Math.DivRem(offset + done, BlockBytes);
            ReadOnlySpan<byte> part = data.Slice(done, Math.Min(data.Length - done, BlockBytes - (int)start));
            if (!_blocks.TryGetValue(number, out byte[]? block))
                _blocks[number] = block = new byte[BlockBytes];
            part.CopyTo(block.AsSpan((int)start));
            done += part.Length;
        }
    }

    public void WriteDirectAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts) => WriteGatherAt(offset, parts);

    public void WriteGatherAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            WriteAt(offset, part.Span);
            offset += part.Length;
        }
    }

    public void Allocate(long length)
    {
        lock (_lock)
            _length = Math.Max(_length, length);
    }

    public void SetLength(long length)
    {
        using Lock.Scope scope = _lock.EnterScope();
        _length = length;
        foreach ((long number, byte[] block) in _blocks)
            block.AsSpan((int)Math.Clamp(length - (number * BlockBytes), 0, BlockBytes)).Clear();
    }

    public void DataSync() { }

    public void Advise(DiskAdvice advice, long offset, long length) { }

    public void Dispose() { }
}
