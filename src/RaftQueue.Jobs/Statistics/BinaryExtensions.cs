namespace RaftQueue.Jobs.Statistics;

internal static class BinaryExtensions
{
    public static byte[] ReadBlob(this BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());

    public static void WriteBlob(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }
}
