namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Builds the payloads of Forward frames as docs/internals/formats.md specifies them, without using the server's code.
/// </summary>
internal static class ForwardBytes
{
    public const int NumbersOffset = 6;

    /// <param name="isExtended">Whether to append a number, and bytes after the data, as a newer release may.</param>
    public static byte[] Of(NodeMessageKind kind, ulong[] numbers, byte[]? data = null, bool isExtended = false)
    {
        data ??= [];
        ulong[] all = isExtended ? [.. numbers, ulong.MaxValue] : numbers;
        byte[] trailing = isExtended ? [.. Enumerable.Repeat((byte)'\n', 40)] : [];
        return
        [
            (byte)kind,
            (byte)all.Length,
            .. BitConverter.GetBytes(data.Length),
            .. all.SelectMany(BitConverter.GetBytes),
            .. data,
            .. trailing,
        ];
    }

    public static void AssertFrozen(byte[] recorded, byte[] actual) =>
        Assert.True(
            recorded.AsSpan().SequenceEqual(actual),
            "These bytes are frozen, because earlier releases exchange them with this one. A message may only grow as "
                + "docs/internals/formats.md describes."
                + $"\nRecorded: {Convert.ToHexStringLower(recorded)}\nActual: {Convert.ToHexStringLower(actual)}"
        );
}
