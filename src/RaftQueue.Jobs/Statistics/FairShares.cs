namespace RaftQueue.Jobs.Statistics;

/// <summary>
/// Divides memory among queues by max-min fairness at each branch of the prefix tree of their names. A team owns a prefix, so
/// its share does not depend on how many queues and types there are under another prefix.
/// </summary>
internal static class FairShares
{
    /// <summary>Makes queues fit whose names agree up to <paramref name="depth"/>. Returns the bytes that they keep.</summary>
    /// <param name="shrink">Shrinks a queue to at most the given bytes, and returns the bytes that it keeps.</param>
    public static long Divide(
        IEnumerable<QueueStatistics> queues,
        long maxBytes,
        Func<QueueStatistics, long, long> shrink,
        int depth = 0
    )
    {
        var branches = queues
            .GroupBy(queue => depth < queue.Name.Length ? queue.Name[depth] : 0)
            .Select(static branch => (Queues: branch, Bytes: branch.Sum(static queue => queue.CountedBytes)))
            .OrderBy(static branch => branch.Bytes)
            .ToList();
        long used = 0;
        for (int i = 0; i < branches.Count; i++)
        {
            long share = (maxBytes - used) / (branches.Count - i);
            (IEnumerable<QueueStatistics> branch, long bytes) = branches[i];
            if (bytes > share)
                bytes = branch.Count() == 1 ? shrink(branch.First(), share) : Divide(branch, share, shrink, SharedLength(branch));
            used += bytes;
        }

        return used;
    }

    private static int SharedLength(IEnumerable<QueueStatistics> queues)
    {
        byte[] first = queues.First().Name;
        return queues.Min(queue => queue.Name.AsSpan().CommonPrefixLength(first));
    }
}
