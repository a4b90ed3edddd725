using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// A listing in the order of the states, whose pages are read between other steps and from either replica. It must show only
/// matching jobs, and each job that stayed as it was exactly once.
/// </summary>
internal sealed class OpenListing(ModelFilter filter, int limit, JobStore[] stores)
{
    private readonly HashSet<(ulong Sequence, long Version)> _unchanged = stores[0].Scan(filter);
    private readonly List<ulong> _shown = [];
    private readonly HashSet<JobStore> _openAtStart = [.. stores];
    private string? _cursor;

    /// <summary>Reads a page, and returns whether the listing has ended. A replica that was reopened may lose a cursor.</summary>
    public bool ReadPage(JobStore store)
    {
        (List<ulong> jobs, string? next, bool isLost) = store.Walk(filter, _cursor, limit);
        Assert.True(!isLost || !_openAtStart.Contains(store), $"{filter} lost its cursor {_cursor}");
        if (isLost)
            return true;
        HashSet<(ulong Sequence, long Version)> matching = store.Scan(filter);
        _unchanged.IntersectWith(matching);
        Assert.Subset(matching.Select(job => job.Sequence).ToHashSet(), jobs.ToHashSet());
        _shown.AddRange(jobs);
        _cursor = next;
        if (next is not null)
            return false;
        foreach ((ulong sequence, _) in _unchanged)
            Assert.True(
                _shown.Count(each => each == sequence) == 1,
                $"{filter} should show {sequence} once: {string.Join(' ', _shown)}"
            );
        return true;
    }
}
