using System.Buffers;

namespace RaftQueue.Transport;

/// <summary>
/// A pooled buffer of consecutive complete frames that are written to the socket together. It holds at most the size of one
/// maximum-size frame.
/// </summary>
internal sealed class SendChunk
{
    private byte[] _array = ArrayPool<byte>.Shared.Rent(FrameHeader.MaxFrameBytes);

    public int Length { get; private set; }

    public ReadOnlyMemory<byte> Written => _array.AsMemory(0, Length);

    public bool HasCapacityFor(int bytes) => bytes <= FrameHeader.MaxFrameBytes - Length;

    public Span<byte> Append(int bytes)
    {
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
