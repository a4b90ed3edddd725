using System.Buffers.Binary;

namespace RaftQueue.MessagePack;

/// <summary>
/// Supports array and map headers whose count is not known until the end. The header is first written with a count of 65,535,
/// which takes <see cref="HeaderBytes"/> bytes, and is patched afterwards.
/// </summary>
public static class MessagePackPatching
{
    /// <summary>The size of a header with a 16-bit count.</summary>
    public const int HeaderBytes = 3;

    /// <summary>Overwrites the count in a header.</summary>
    /// <param name="offset">The header's offset in the buffer.</param>
    /// <param name="count">The number of array elements or map pairs.</param>
    public static void SetCount(PooledBuffer buffer, int offset, int count) =>
        BinaryPrimitives.WriteUInt16BigEndian(
            buffer.Patch(offset + 1, HeaderBytes - 1),
            checked((ushort)Math.Min(count, ushort.MaxValue))
        );
}
