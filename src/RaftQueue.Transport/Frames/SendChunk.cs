using System.Buffers;

namespace RaftQueue.Transport;

/// <summary>
/// A pooled buffer of consecutive complete frames that are written to the socket together. It holds at most the size of one
/// maximum-size frame, and grows on demand so that an idle connection uses little memory.
/// </summary>
internal sealed class SendChunk
{
    private const int InitialBytes = 4 * 1024;
    private byte[] _array = ArrayPool<byte>.Shared.Rent(InitialBytes);

    public int Length { get; private set; }

    public ReadOnlyMemory<byte> Written => _array.AsMemory(0, Length);

    public bool HasCapacityFor(int bytes) => bytes <= FrameHeader.MaxFrameBytes - Length;

    public Span<byte> Append(int bytes)
    {
        if (Length + bytes > _array.Length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Length + bytes); // the pool rounds up to a power of two
            Written.CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_array);
            _array = larger;
        }

        Span<byte> span = _array.AsSpan(Length, bytes);
        Length += bytes;
        return span;
    }

    public void Clear() => Length = 0;

    public void Release()
    {
        ArrayPool<byte>.Shared.Return(_array);
        _array = [];
        Length = 0;
    }
}
