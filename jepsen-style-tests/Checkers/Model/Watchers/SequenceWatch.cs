using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks the order that ordered batches promise (part of property P7): the unfinished jobs of a serial group are always leased
/// in the order of their first leases, and only one request holds leases of that group at a time.
/// </summary>
internal sealed class SequenceWatch
{
    private readonly Dictionary<ModelJob, (long Rank, int Departures, object Request)> _leases = [];
    private long _lastRank;

    /// <summary>Returns whether the job has been leased since it last joined its group.</summary>
    public bool HasRank(ModelJob job) => _leases.TryGetValue(job, out var lease) && lease.Departures == job.GroupDepartures;

    public bool IsLeasedTo(ModelJob job, object request) => job.State == JobState.Leased && _leases[job].Request == request;

    /// <summary>Records that a job is about to be leased. Returns why that breaks the order, or null.</summary>
    /// <param name="group">The group's unfinished jobs.</param>
    public string? OnLease(ModelJob job, IEnumerable<ModelJob> group, object request)
    {
        // A job that returns to its place goes before the members that wait.
        long rank =
            HasRank(job) ? _leases[job].Rank
            : job.KeepsPlace ? -++_lastRank
            : ++_lastRank;
        _leases[job] = (rank, job.GroupDepartures, request);
        if (job.Queue.Settings.GroupConcurrency > 1 || job.Queue.FormerGroupConcurrency.Exists(former => former.Value > 1))
            return null;
        ModelJob? ahead = group.FirstOrDefault(other =>
            HasRank(other) && !IsLeasedTo(other, request) && (other.State == JobState.Leased || _leases[other].Rank < rank)
        );
        return ahead is null
            ? null
            : $"job {job.Sequence} of group {job.Group} is leased while job {ahead.Sequence} is {ahead.State}";
    }
}
