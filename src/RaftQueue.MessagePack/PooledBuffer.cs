using System.Buffers;
using System.Runtime.CompilerServices;
using DotNext.Buffers;

namespace RaftQueue.MessagePack;

/// <summary>
/// DotNext's pooled buffer writer with a size limit. Not thread-safe. Spans and memories obtained from the buffer are valid until
/// the next write, <see cref="Clear()"/> or <see cref="Dispose"/>.
/// </summary>
public sealed class PooledBuffer(int initialBytes = 4096, int maxBytes = PooledBuffer.DefaultMaxBytes)
    : IBufferWriter<byte>,
        IDisposable
{
    public const int DefaultMaxBytes = 64 * 1024 * 1024;

    private readonly PoolingArrayBufferWriter<byte> _writer = new(SmallArrayPool.Instance)
    {
        Capacity = Math.Max(256, Math.Min(initialBytes, maxBytes)),
    };

    /// <summary>
    /// The upper bound for <see cref="Length"/>. A write beyond it throws, so callers should check <see cref="HasCapacityFor"/>
    /// first.
    /// </summary>
    public int MaxBytes => maxBytes;

    public int Length => _writer.WrittenCount;

    public ReadOnlySpan<byte> WrittenSpan => _writer.WrittenArray;

    public ReadOnlyMemory<byte> WrittenMemory => _writer.WrittenMemory;

    /// <summary>Returns whether another <paramref name="bytes"/> bytes fit within <see cref="MaxBytes"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool HasCapacityFor(int bytes) => bytes <= MaxBytes - Length;

    /// <summary>Ensures capacity for another <paramref name="bytes"/> bytes in one step, without intermediate arrays.</summary>
    public void Reserve(int bytes) => GetSpan(bytes);

    /// <summary>Discards the content and keeps the array.</summary>
    public void Clear() => _writer.Clear(reuseBuffer: true);

    /// <summary>Discards the content, and releases the array if it is larger than <paramref name="maxRetainedBytes"/>.</summary>
    public void Clear(int maxRetainedBytes) => _writer.Clear(reuseBuffer: _writer.Capacity <= maxRetainedBytes);

    /// <summary>
    /// Transfers ownership of the content to the caller and empties the buffer. A large, mostly used array is handed over as is,
    /// because the pool never reuses it; otherwise the content is copied.
    /// </summary>
    public ReadOnlyMemory<byte> Detach()
    {
        bool isHandedOver = _writer.Capacity > SmallArrayPool.MaxLength && _writer.FreeCapacity <= _writer.Capacity / 8;
        ReadOnlyMemory<byte> written = isHandedOver ? WrittenMemory : WrittenSpan.ToArray();
        _writer.Clear(reuseBuffer: !isHandedOver);
        return written;
    }

    /// <summary>Discards everything after <paramref name="length"/>, which must not exceed <see cref="Length"/>.</summary>
    public void Truncate(int length) => _writer.Rewind(Length - length);

    /// <summary>Returns written bytes for overwriting, for example to fill in a length prefix.</summary>
    public Span<byte> Patch(int offset, int length) => _writer.WrittenArray.AsSpan(offset, length);

    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        _writer.Advance(bytes.Length);
    }

    public void Write(byte value)
    {
        GetSpan(1)[0] = value;
        _writer.Advance(1);
    }

    public void Advance(int count) => _writer.Advance(WithinLimit(count));

    public Memory<byte> GetMemory(int sizeHint = 0) => _writer.GetMemory(WithinLimit(sizeHint));

    public Span<byte> GetSpan(int sizeHint = 0) => _writer.GetSpan(WithinLimit(sizeHint));

    public void Dispose() => _writer.Dispose();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int WithinLimit(int bytes) => HasCapacityFor(bytes) ? bytes : throw CreateFullException(bytes);

    private InvalidOperationException CreateFullException(int wanted) =>
        new($"The buffer is full: {Length} + {wanted} bytes exceeds the limit of {MaxBytes}.");

    /// <summary>
    /// Leaves large arrays to the garbage collector. The shared pool retains dozens of arrays of each size per core, which would
    /// amount to gigabytes after one burst of the largest request bodies.
    /// </summary>
    private sealed class SmallArrayPool : ArrayPool<byte>
    {
        public const int MaxLength = 1024 * 1024;

        public static SmallArrayPool Instance { get; } = new();

        public override byte[] Rent(int minimumLength) =>
            minimumLength <= MaxLength ? Shared.Rent(minimumLength) : GC.AllocateUninitializedArray<byte>(minimumLength);

        public override void Return(byte[] array, bool clearArray = false)
        {
            if (array.Length <= MaxLength)
                Shared.Return(array, clearArray);
        }
    }
}
