namespace RaftQueue.Jobs;

/// <summary>The reads that precede a bulk change, or explain a rejected retry.</summary>
public sealed class BulkReads
{
    private readonly ShardState _state;
    private readonly JobCommands _commands;

    internal BulkReads(ShardState state, JobCommands commands) => (_state, _commands) = (state, commands);

    /// <summary>
    /// Counts the jobs in one state from the queues' counters. Only the filter's queue, allowed queues, states and
    /// <see cref="JobFilter.Retrying"/> apply (see <see cref="JobFilter.TestsOnlyQueueAndState"/>).
    /// </summary>
    public long CountByState(scoped in JobFilter filter, JobState state)
    {
        _state.Pages.BeginStep();
        if (!filter.AllowsState(state))
            return 0;
        if (!filter.Queue.IsEmpty)
            return _state.Queues.Find(filter.Queue) is { } queue ? CountByState(queue, state, filter.Retrying) : 0;
        long count = 0;
        for (int i = 0; i < _state.Queues.Count; i++)
        {
            if (filter.AllowedQueues.IsEmpty || QueuePatterns.Match(filter.AllowedQueues, _state.Queues.NameAt(i)))
                count += CountByState(_state.Queues[i], state, filter.Retrying);
        }

        return count;
    }

    /// <summary>Explains why a retry was rejected with <paramref name="code"/>. Returns null if the job is gone.</summary>
    public RetryObstacle? FindRetryObstacle(in JobId id, ResultCode code, bool force)
    {
        _state.Pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job))
            return null;
        SkipReason? reason = _commands.ObstacleToRetry(job, code, force);
        JobReference movedTo = _state.Jobs.Rare(job).MovedTo;
        byte[] queue = _state.Queues.At(job.Queue).Name;
        return new RetryObstacle(queue, job.State, reason, movedTo.Queue.ToArray(), movedTo.Id.Sequence == 0 ? null : movedTo.Id);
    }

    private static long CountByState(QueueState queue, JobState state, bool? isRetrying)
    {
        long retrying = state == JobState.Scheduled ? queue.Retrying : 0;
        return isRetrying switch
        {
            null => queue.Count(state),
            true => retrying,
            false => queue.Count(state) - retrying,
        };
    }
}
