namespace RaftQueue.Import;

/// <summary>The results of an import.</summary>
/// <param name="Queues">The results by the queue's name in the source.</param>
/// <param name="Unread">The data that the import found but does not read.</param>
public sealed record ImportReport(IReadOnlyDictionary<string, QueueTally> Queues, IReadOnlyList<UnreadData> Unread)
{
    /// <summary>Whether the import left no jobs or schedules behind.</summary>
    public bool IsComplete =>
        !Unread.Any(static data => data.MayBeWork) && Queues.Values.All(static tally => tally.Skipped.Count == 0);
}
