namespace RaftQueue.Pages;

/// <summary>The progress of installing a peer's checkpoint.</summary>
/// <param name="PagesNeeded">The number of pages that this node lacks, as far as the comparison has progressed.</param>
/// <param name="PagesFetched">How many of those pages have been fetched.</param>
/// <param name="BytesFetched">The total number of bytes fetched, including data that a newer checkpoint made obsolete.</param>
public readonly record struct InstallProgress(long PagesNeeded, long PagesFetched, long BytesFetched);
