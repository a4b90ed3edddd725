using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The progress of fetching a checkpoint from a peer.</summary>
/// <param name="Phase">
/// One of <c>verifying</c> (local pages, after corruption), <c>resuming</c> (reading the pages of an interrupted transfer),
/// <c>comparing</c>, <c>fetching</c>, <c>waiting</c> (for a peer that can continue), <c>installing</c> or <c>noSpace</c>
/// (abandoned, to be retried soon).
/// </param>
/// <param name="From">The most recently used peer; none before the first.</param>
/// <param name="Index">The checkpoint's log index, or zero until it is known.</param>
/// <param name="PagesDone">The number of pages fetched or, while verifying or resuming, read.</param>
/// <param name="PagesNeeded">
/// The number of differing pages found so far or, while verifying or resuming, the number to read.
/// </param>
/// <param name="Bytes">The bytes of pages and page table fetched, including those that a newer checkpoint made obsolete.</param>
public sealed record TransferStatus(string Phase, NodeId From, LogIndex Index, long PagesDone, long PagesNeeded, long Bytes);
