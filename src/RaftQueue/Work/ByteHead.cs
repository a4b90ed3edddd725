using System.Buffers;

namespace RaftQueue.Work;

/// <summary>
/// Keeps the first bytes of a stream. Thread-safe, because a command's leftover child processes may still be writing while the
/// output is read.
/// </summary>
internal sealed class ByteHead(int size)
{
    private readonly Lock _lock = new();
    private readonly ArrayBufferWriter<byte> _bytes = new();

    /// <summary>Gets whether the stream had more bytes than are kept.</summary>
    public bool IsTruncated { get; private set; }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            int remaining = size - _bytes.WrittenCount;
            IsTruncated |= bytes.Length > remaining;
            _bytes.Write(bytes[..Math.Min(bytes.Length, remaining)]);
        }
    }

    public byte[] ToArray()
    {
        lock (_lock)
            return _bytes.WrittenSpan.ToArray();
    }
}
