using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>Describes a lease whose token is not known.</summary>
/// <param name="Worker">The name of the worker that was granted the lease. It must not be empty.</param>
/// <param name="Matches">Recognizes the job by its id and its content (see <see cref="JobContent"/>).</param>
/// <param name="Hint">The job to examine first. A wrong hint only makes the search slower.</param>
public sealed record LeaseQuery(byte[] Worker, Func<JobId, ReadOnlySpan<byte>, bool> Matches, JobId? Hint);
