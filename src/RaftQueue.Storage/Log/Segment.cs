using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>One open segment file of the log.</summary>
internal sealed class Segment(long sequence, string path, IDiskFile file, long bytes)
{
    public long Sequence { get; } = sequence;

    public string Path { get; } = path;

    public IDiskFile File { get; } = file;

    /// <summary>Gets the offset up to which batches may be written.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>
    /// Gets or sets the number of active readers, which prevent the file from being recycled. Guarded by the store's lock.
    /// </summary>
    public int Readers { get; set; }
}
