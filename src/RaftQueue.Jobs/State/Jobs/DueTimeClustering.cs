using System.Numerics;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Decides which jobs share pages. Jobs that wait for a long time are stored in a district (a set of pages) with others that are
/// due at about the same time. Because they are accessed together, most of them find their page in memory, and a page is written
/// once for all its jobs. The larger the state, the shorter the time span of a district. Districts wrap around, so due times that
/// are <c>HorizonMs</c> apart share one.
/// </summary>
internal static class DueTimeClustering
{
    private static readonly int MaxBits = BitOperations.Log2(BlobStore.MaxDistrict);

    /// <summary>
    /// Returns the district (a set of pages for jobs with similar due times) in which to store a job that is due at
    /// <paramref name="time"/>. Jobs that are due soon share district 0. The result depends only on replicated state.
    /// </summary>
    /// <param name="time">The due time in Unix milliseconds.</param>
    /// <param name="now">The entry's timestamp in Unix milliseconds.</param>
    /// <param name="pages">The number of pages in the whole state.</param>
    /// <param name="settings">Provides the number of pages per district, and the time span after which districts repeat.</param>
    public static int Of(long time, long now, long pages, ReplicatedSettings settings)
    {
        int bits = Math.Min(BitOperations.Log2((ulong)(pages / settings.PagesPerDistrict) | 1), MaxBits);
        long width = settings.HorizonMs >> bits;
        if (bits == 0 || width == 0 || time - now < width)
            return 0;
        return 1 + (int)(time / width & ((1L << bits) - 1));
    }
}
