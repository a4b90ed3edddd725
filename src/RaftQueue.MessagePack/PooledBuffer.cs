using System.Buffers;

namespace RaftQueue.MessagePack;

/// <summary>
/// A reusable, growable buffer. Arrays of up to 1 MiB come from the shared pool, and <see cref="Clear()"/> keeps the current
/// array. Not thread-safe. Spans and memories obtained from the buffer are valid until the next write, <see cref="Clear()"/> or
/// <see cref="Dispose"/>.
/// </summary>
public sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    /// <summary>The default size limit, 64 MiB.</summary>
    public const int DefaultMaxBytes = 64 * 1024 * 1024;

    private const int MinArrayLength = 256;

    /// <summary>
    /// Larger arrays are allocated directly and left to the garbage collector. The shared pool retains dozens of arrays of each
    /// size per core, which would amount to gigabytes after one burst of the largest request bodies.
    /// </summary>
    private const int MaxPooledArrayLength = 1024 * 1024;

    private byte[] _array;
    private int _length;

    /// <summary>Creates an empty buffer.</summary>
    /// <param name="initialBytes">The initial capacity.</param>
    /// <param name="maxBytes">The upper bound for <see cref="Length"/>.</param>
    public PooledBuffer(int initialBytes = 4096, int maxBytes = DefaultMaxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(initialBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
        MaxBytes = maxBytes;
        _array = Rent(Math.Clamp(initialBytes, MinArrayLength, Math.Max(MinArrayLength, maxBytes)));
    }

    /// <summary>
    /// The upper bound for <see cref="Length"/>. A write beyond it throws, so callers should check <see cref="HasCapacityFor"/>
    /// first.
    /// </summary>
    public int MaxBytes { get; }

    public int Length => _length;

    public ReadOnlySpan<byte> WrittenSpan => _array.AsSpan(0, _length);

    public ReadOnlyMemory<byte> WrittenMemory => _array.AsMemory(0, _length);

    /// <summary>Returns whether another <paramref name="bytes"/> bytes fit within <see cref="MaxBytes"/>.</summary>
    public bool HasCapacityFor(int bytes) => bytes <= MaxBytes - _length;

    /// <summary>
    /// Ensures capacity for another <paramref name="bytes"/> bytes in one step, which avoids the intermediate arrays of
    /// incremental growth.
    /// </summary>
    public void Reserve(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (!HasCapacityFor(bytes))
            throw CreateFullException(bytes);
        if (bytes > _array.Length - _length)
            Resize(_length + bytes);
    }

    /// <summary>Discards the content and keeps the array.</summary>
    public void Clear() => _length = 0;

    /// <summary>Discards the content, and releases the array if it is larger than <paramref name="maxRetainedBytes"/>.</summary>
    public void Clear(int maxRetainedBytes)
    {
        _length = 0;
        if (_array.Length <= maxRetainedBytes)
            return;
        Return(_array);
        _array = Rent(MinArrayLength);
    }

    /// <summary>
    /// Transfers ownership of the content to the caller and empties the buffer. A large, mostly used array is handed over as is;
    /// otherwise the content is copied.
    /// </summary>
    public ReadOnlyMemory<byte> Detach()
    {
        ReadOnlyMemory<byte> written;
        if (_array.Length > MaxPooledArrayLength && _length >= _array.Length - (_array.Length / 8))
        {
            written = WrittenMemory;
            _array = Rent(MinArrayLength);
        }
        else
        {
            written = WrittenSpan.ToArray();
        }

        _length = 0;
        return written;
    }

    /// <summary>Discards everything after <paramref name="length"/>, which must not exceed <see cref="Length"/>.</summary>
    public void Truncate(int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, _length);
        _length = length;
    }

    /// <summary>Returns written bytes for overwriting, for example to fill in a length prefix.</summary>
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

    public void Write(byte value)
    {
        EnsureCapacity(1);
        _array[_length++] = value;
    }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        if (count > Math.Min(_array.Length, MaxBytes) - _length)
            throw new InvalidOperationException("Cannot advance past the end of the buffer.");
        _length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        EnsureCapacity(sizeHint);
        return _array.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        EnsureCapacity(sizeHint);
        return _array.AsSpan(_length);
    }

    /// <summary>Releases the array. Idempotent.</summary>
    public void Dispose()
    {
        if (IsDisposed)
            return;
        Return(_array);
        _array = [];
        _length = 0;
    }

    private bool IsDisposed => _array.Length == 0;

    private void EnsureCapacity(int sizeHint)
    {
        int wanted = Math.Max(sizeHint, 1);
        if (wanted > _array.Length - _length || wanted > MaxBytes - _length)
            Grow(wanted, sizeHint);
    }

    private void Grow(int wanted, int sizeHint)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        ArgumentOutOfRangeException.ThrowIfNegative(sizeHint);
        if (sizeHint > MaxBytes - _length)
            throw CreateFullException(sizeHint);
        if (wanted <= _array.Length - _length)
            return;
        long size = Math.Max((long)_length + wanted, Math.Min(2L * _array.Length, MaxBytes));
        Resize((int)size);
    }

    private InvalidOperationException CreateFullException(int wanted) =>
        new($"The buffer is full: {_length} + {wanted} bytes exceeds the limit of {MaxBytes}.");

    private void Resize(int size)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        byte[] grown = Rent(size);
        _array.AsSpan(0, _length).CopyTo(grown);
        Return(_array);
        _array = grown;
    }

    private static byte[] Rent(int size) =>
        size <= MaxPooledArrayLength ? ArrayPool<byte>.Shared.Rent(size) : GC.AllocateUninitializedArray<byte>(size);

    private static void Return(byte[] array)
    {
        if (array.Length <= MaxPooledArrayLength)
            ArrayPool<byte>.Shared.Return(array);
    }
}
