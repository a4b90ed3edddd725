using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>Selects the jobs of a listing and the parts to include.</summary>
/// <param name="Filter">An encoded <see cref="JobFilter"/>.</param>
/// <param name="Queue">The filter's queue, or empty for all queues.</param>
/// <param name="Parts">The parts of each job to include.</param>
public sealed record JobQuery(byte[] Filter, byte[] Queue, JobParts Parts)
{
    /// <inheritdoc cref="JobFilter.HoldsLimit"/>
    public byte[] HoldsLimit { get; init; } = [];

    /// <summary>Restricts the query to what <see cref="Roles.Complete"/> allows: the external jobs with one unique key.</summary>
    public bool FindsExternalByKey { get; init; }

    /// <summary>The job to whose tree the search is restricted, if any.</summary>
    public JobId? Tree { get; init; }
}
