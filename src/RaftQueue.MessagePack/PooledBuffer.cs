using System.Buffers;

namespace RaftQueue.MessagePack;

/// <summary>
/// A growing buffer on pooled arrays, those over 1 MiB aside, made to be reused: <see cref="Clear()"/> keeps the array.
/// One owner at a time, not thread-safe. Spans and memories taken from it are valid until the next write,
/// <see cref="Clear()"/> or <see cref="Dispose"/>.
/// </summary>
public sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    /// <summary>The bound of a buffer that was given none: 64 MiB.</summary>
    public const int DefaultMaxBytes = 64 * 1024 * 1024;

    private const int SmallestArray = 256;

    /// <summary>
    /// Larger arrays are made anew and left to the collector: the shared pool keeps dozens of each size for every core, which for
    /// these would be gigabytes after one burst of the largest bodies.
    /// </summary>
    private const int LargestPooledArray = 1024 * 1024;

    private byte[] _array;
    private int _length;

    /// <param name="initialBytes">Room before the first growth.</param>
    /// <param name="maxBytes">Bound on <see cref="Length"/>.</param>
    public PooledBuffer(int initialBytes = 4096, int maxBytes = DefaultMaxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(initialBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
        MaxBytes = maxBytes;
        _array = Rent(Math.Clamp(initialBytes, SmallestArray, Math.Max(SmallestArray, maxBytes)));
    }

    /// <summary>Bound on <see cref="Length"/>; a write beyond it throws, so callers ask <see cref="HasRoomFor"/> first.</summary>
    public int MaxBytes { get; }

    /// <summary>Bytes written.</summary>
    public int Length => _length;

    public ReadOnlySpan<byte> WrittenSpan => _array.AsSpan(0, _length);

    public ReadOnlyMemory<byte> WrittenMemory => _array.AsMemory(0, _length);

    /// <summary>Whether <paramref name="bytes"/> more stay within <see cref="MaxBytes"/>.</summary>
    public bool HasRoomFor(int bytes) => bytes <= MaxBytes - _length;

    /// <summary>Makes room for <paramref name="bytes"/> more at once, where growing step by step would leave smaller arrays behind.</summary>
    public void Reserve(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (!HasRoomFor(bytes)) throw Full(bytes);
        if (bytes > _array.Length - _length) MoveTo(_length + bytes);
    }

    /// <summary>Forgets what was written and keeps the array.</summary>
    public void Clear() => _length = 0;

    /// <summary>Forgets what was written, and gives the array back if it has more than <paramref name="keptBytes"/>.</summary>
    public void Clear(int keptBytes)
    {
        _length = 0;
        if (_array.Length <= keptBytes) return;
        Return(_array);
        _array = Rent(SmallestArray);
    }

    /// <summary>
    /// What was written, for ever; the buffer is empty afterwards. A long array goes along, unless much of it is unused; the rest is copied.
    /// </summary>
    public ReadOnlyMemory<byte> Detach()
    {
        ReadOnlyMemory<byte> written;
        if (_array.Length > LargestPooledArray && _length >= _array.Length - (_array.Length / 8))
        {
            written = WrittenMemory;
            _array = Rent(SmallestArray);
        }
        else
        {
            written = WrittenSpan.ToArray();
        }

        _length = 0;
        return written;
    }

    /// <summary>Takes back everything behind <paramref name="length"/>, which is at most <see cref="Length"/>.</summary>
    public void Truncate(int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, _length);
        _length = length;
    }

    /// <summary>Written bytes, to be filled in afterwards (a length in front of what it counts).</summary>
    public Span<byte> Patch(int offset, int length)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((long)offset + length, _length, nameof(length));
        return _array.AsSpan(offset, length);
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        _length += bytes.Length;
    }

    /// <summary>Appends one byte.</summary>
    public void Write(byte value)
    {
        EnsureRoom(1);
        _array[_length++] = value;
    }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        if (count > Math.Min(_array.Length, MaxBytes) - _length)
            throw new InvalidOperationException("More was written than there was room for.");
        _length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        EnsureRoom(sizeHint);
        return _array.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        EnsureRoom(sizeHint);
        return _array.AsSpan(_length);
    }

    /// <summary>Gives the array back. Idempotent.</summary>
    public void Dispose()
    {
        if (IsDisposed) return;
        Return(_array);
        _array = [];
        _length = 0;
    }

    private bool IsDisposed => _array.Length == 0;

    private void EnsureRoom(int sizeHint)
    {
        int wanted = Math.Max(sizeHint, 1);
        if (wanted > _array.Length - _length || wanted > MaxBytes - _length) Grow(wanted, sizeHint);
    }

    private void Grow(int wanted, int sizeHint)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        ArgumentOutOfRangeException.ThrowIfNegative(sizeHint);
        if (sizeHint > MaxBytes - _length) throw Full(sizeHint);
        if (wanted <= _array.Length - _length) return;
        long size = Math.Max((long)_length + wanted, Math.Min(2L * _array.Length, MaxBytes));
        MoveTo((int)size);
    }

    private InvalidOperationException Full(int wanted) => new($"The buffer is full: {_length} + {wanted} bytes, at most {MaxBytes}.");

    private void MoveTo(int size)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        byte[] grown = Rent(size);
        _array.AsSpan(0, _length).CopyTo(grown);
        Return(_array);
        _array = grown;
    }

    private static byte[] Rent(int size) =>
        size <= LargestPooledArray ? ArrayPool<byte>.Shared.Rent(size) : GC.AllocateUninitializedArray<byte>(size);

    private static void Return(byte[] array)
    {
        if (array.Length <= LargestPooledArray) ArrayPool<byte>.Shared.Return(array);
    }
}
