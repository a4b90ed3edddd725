namespace RaftQueue.Pages;

/// <summary>
/// Statistics of a page store since it was opened. The first three values are gauges; the others never decrease.
/// </summary>
/// <param name="AllocatedPages">Pages in use.</param>
/// <param name="ResidentPages">Pages in memory, including copies kept for a checkpoint in progress.</param>
/// <param name="DirtyPages">Pages changed since the last freeze.</param>
/// <param name="ColdReads">Pages read from the file.</param>
/// <param name="Prefetches">Pages that were not in memory and were requested before their use.</param>
/// <param name="Evictions">Pages evicted from memory.</param>
/// <param name="EvictionWrites">Pages written to the file so that they could be evicted.</param>
/// <param name="EvictionWaits">
/// How often the apply loop had to write evicted pages itself, because the write-behind loop had not written enough.
/// </param>
/// <param name="LongestEvictionMicroseconds">The longest time that a page access waited for other pages to be evicted.</param>
public readonly record struct PageCounters(
    long AllocatedPages,
    long ResidentPages,
    long DirtyPages,
    long ColdReads,
    long Prefetches,
    long Evictions,
    long EvictionWrites,
    long EvictionWaits,
    long LongestEvictionMicroseconds
);
