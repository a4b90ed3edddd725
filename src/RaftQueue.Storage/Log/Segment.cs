using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>One open segment file of the log.</summary>
internal sealed class Segment(long sequence, string path, IDiskFile file, long bytes)
{
    public long Sequence { get; } = sequence;

    public string Path { get; } = path;

    public IDiskFile File { get; } = file;

    /// <summary>Gets the usable size of the segment file. Batches must end at or before this offset.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>
    /// Gets or sets the number of active readers. The file is not recycled while there are any. Guarded by the lock of
    /// <c>SegmentStore</c>.
    /// </summary>
    public int Readers { get; set; }
}
