using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Statistics on a shard's checkpoints since this node started.</summary>
/// <param name="Index">The log index of the newest checkpoint that this node wrote, or zero if there is none.</param>
/// <param name="Microseconds">The time taken to write that checkpoint, from the first page to the superblock.</param>
/// <param name="Bytes">The bytes of pages and page table written for it.</param>
/// <param name="FileBytes">The file size after it was written.</param>
/// <param name="LongestPauseMicroseconds">
/// The longest time for which any checkpoint blocked applying, either for the freeze or for one cleanup step afterward.
/// </param>
/// <param name="FetchedBytes">The bytes of pages and page table fetched from peers by finished transfers.</param>
/// <param name="RepairedPages">The number of corrupt pages that were repaired from peers.</param>
public sealed record CheckpointStatus(
    LogIndex Index,
    long Microseconds,
    long Bytes,
    long FileBytes,
    long LongestPauseMicroseconds,
    long FetchedBytes,
    long RepairedPages
);
