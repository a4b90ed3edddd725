using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>Reads that treat an I/O error as lost data, like a checksum mismatch, rather than as a fatal failure.</summary>
internal static class SlotRead
{
    /// <summary>Like <see cref="IDiskFile.ReadAt"/>, but returns 0 if the disk cannot read the range.</summary>
    public static int TryReadAt(IDiskFile file, long offset, Span<byte> buffer)
    {
        try
        {
            return file.ReadAt(offset, buffer);
        }
        catch (DiskException)
        {
            return 0;
        }
    }
}
