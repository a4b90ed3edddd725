using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Reads a shard for job listings, in steps between which entries are applied.</summary>
public sealed class JobPages
{
    /// <summary>With the disk reads and the searched text, these bound the time for which a step delays entries.</summary>
    private const int MaxVisitsPerStep = 2_048;
    private const int MaxJobsPerStep = 100;

    private readonly ShardState _state;
    private readonly JobFinder _finder;
    private readonly QueueWalk _walk;
    private readonly ViewWriter _views;

    internal JobPages(ShardState state, JobFinder finder, ViewWriter views) =>
        (_state, _finder, _walk, _views) = (state, finder, new QueueWalk(state), views);

    /// <inheritdoc cref="ShardSearch.Step"/>
    public void Search(
        ShardSearch search,
        scoped in JobFilter filter,
        in ListedJob after,
        in ListedJob before,
        PooledBuffer into
    ) => search.Step(_state, _finder, _walk, filter, after, before, into);

    /// <summary>Takes the next step of a tally, which must be for this shard.</summary>
    public void Count(DeadDependentTally tally) => tally.Step(_state, _finder);

    /// <summary>
    /// Writes some of the next matches in the order of a <see cref="QueueWalk"/>, as consecutive <see cref="Views.JobView"/>
    /// values. Stops after <paramref name="maxJobs"/> jobs, or after the one that reaches <paramref name="maxBytes"/>.
    /// </summary>
    public WalkStep Write(
        scoped in JobFilter filter,
        WalkPosition at,
        JobParts parts,
        int maxJobs,
        int maxBytes,
        PooledBuffer into
    )
    {
        _state.Pages.BeginStep();
        if (!_walk.TryResume(filter, ref at))
            return new WalkStep(0, Next: null, IsLost: true);
        (long coldReads, long textWork, int jobs) = (_state.Pages.Counters.ColdReads, _finder.TextWork, 0);
        for (int visits = 0; visits < MaxVisitsPerStep; visits++)
        {
            if (!_walk.TryStep(filter, ref at, out long slot, out JobRecord job))
                return new WalkStep(jobs, Next: null);
            if (slot != 0 && _finder.Matches(filter, job))
            {
                _views.WriteJob(new MessagePackWriter(into), slot, job, parts);
                jobs++;
            }

            bool isFull = jobs == Math.Min(maxJobs, MaxJobsPerStep) || into.Length >= maxBytes;
            if (isFull || (filter.HasText ? _finder.IsTextStepOver(textWork) : _finder.IsSlow(coldReads)))
                break;
        }

        _walk.Suspend(ref at);
        return new WalkStep(jobs, at);
    }
}
