using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>A segment file found by a scan. <see cref="Header"/> is null if it cannot be read.</summary>
internal sealed record ScannedSegment(
    long Sequence,
    string Name,
    string Path,
    IDiskFile File,
    SegmentReader Reader,
    SegmentHeader? Header
);
