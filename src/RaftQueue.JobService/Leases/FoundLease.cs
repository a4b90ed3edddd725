using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of a <see cref="LeaseSearch"/>. If both values are null, there is no such lease.</summary>
/// <param name="Token">The lease's token.</param>
/// <param name="FailedRead">The read that prevented the search from completing.</param>
public sealed record FoundLease(LeaseToken? Token, ReadOutcome? FailedRead = null);
