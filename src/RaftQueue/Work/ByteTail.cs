using System.Text;

namespace RaftQueue.Work;

/// <summary>
/// Keeps the last bytes of a stream. It supports one writer and concurrent readers, because a command's leftover child processes
/// may still be writing while the output is read.
/// </summary>
internal sealed class ByteTail(int size)
{
    private volatile byte[] _bytes = [];

    public void Add(ReadOnlySpan<byte> bytes)
    {
        byte[] all = [.. _bytes, .. bytes];
        _bytes = all[^Math.Min(size, all.Length)..];
    }

    public byte[] ToArray() => _bytes;

    /// <summary>Decodes UTF-8 bytes that may start in the middle of a character.</summary>
    public static string Text(ReadOnlySpan<byte> bytes)
    {
        int start = 0;
        while (start < Math.Min(3, bytes.Length) && (bytes[start] & 0xC0) == 0x80)
            start++;
        return Encoding.UTF8.GetString(bytes[start..]);
    }
}
