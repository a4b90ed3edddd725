namespace RaftQueue.Jobs;

/// <summary>
/// The job that wants a permit, as far as reservations distinguish jobs. The default value can use no reserved permit.
/// </summary>
/// <param name="Sequence">The job's sequence, if it may use a permit that is reserved for it, and otherwise 0.</param>
/// <param name="Priority">A job may use a permit that is reserved for a job of a lower priority.</param>
internal readonly record struct PermitRequester(ulong Sequence = 0, int Priority = 0)
{
    public static PermitRequester Of(in JobRecord job) => new(job.Sequence, job.Priority);

    /// <summary>Represents every job of the same priority, such as those after this one in its wait list.</summary>
    public static PermitRequester Like(in JobRecord job) => new(Priority: job.Priority);
}
