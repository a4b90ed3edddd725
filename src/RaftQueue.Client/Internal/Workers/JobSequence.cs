namespace RaftQueue.Client;

/// <summary>
/// The jobs of one group in one lease response, for an ordered batch handler. They pass through middleware concurrently, so they
/// reach the handler in any order, or not at all. Thread-safe.
/// </summary>
internal sealed class JobSequence
{
    /// <summary>Middleware may keep one job from the handler until another has ended, for example with a lock.</summary>
    private static readonly TimeSpan MaxArrivalWait = TimeSpan.FromSeconds(1);

    private readonly List<Position> _positions = [];
    private int _hasArrival;

    public static JobOutcome Unhandled { get; } = JobOutcome.ReleaseUnstarted(reason: "The job's ordered batch ended before it.");

    public static void Assign(IEnumerable<RunningJob> jobs, IReadOnlyList<string> types)
    {
        // A job that has failed before runs alone, also if its group's concurrency has put it beside others.
        var groups = jobs.Where(each => each.Job.Group is not null && types.Any(type => type == "*" || type == each.Job.Type))
            .GroupBy(each => (each.Job.Queue, each.Job.Group, each.Job.Type, each.Job.Attempt > 1 ? each : null));
        foreach (IEnumerable<RunningJob> group in groups)
        {
            var sequence = new JobSequence();
            foreach (RunningJob job in group)
                sequence._positions.Add(job.InSequence = new Position(sequence, sequence._positions.LastOrDefault()));
        }
    }

    internal sealed class Position(JobSequence sequence, Position? previous)
    {
        /// <summary>The job's entry in the call, or null if the job has dropped out.</summary>
        private readonly TaskCompletionSource<object?> _arrival = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Whether this job or an earlier one runs again, although the handler reported its success.</summary>
        private readonly TaskCompletionSource<bool> _isUndone = new();

        public bool IsReportedSuccess { get; set; }

        public bool IsFirst => previous is null;

        /// <summary>Whether the handler has not reported an outcome, so that middleware must not replace the release.</summary>
        public bool IsUnhandled { get; set; }

        /// <summary>Returns false if the call's jobs are already chosen, or if middleware calls the handler again.</summary>
        public bool TryArrive(object member, out bool mustCollect)
        {
            bool hasArrived = _arrival.TrySetResult(member);
            mustCollect = hasArrived && Interlocked.Exchange(ref sequence._hasArrival, 1) == 0;
            return hasArrived;
        }

        /// <summary>Returns the members in order, with null for each job that has not arrived.</summary>
        public async Task<List<object?>> CollectAsync()
        {
            Task all = Task.WhenAll(sequence._positions.Select(each => each._arrival.Task));
            await all.WaitAsync(MaxArrivalWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            sequence._positions.ForEach(each => each._arrival.TrySetResult(null));
            return sequence._positions.ConvertAll(each => each._arrival.Task.Result);
        }

        /// <summary>
        /// Returns the outcome to report, after the previous job's. If that job runs again, for example because its lease was
        /// lost, this one must follow it again: an ack would leave A B A.
        /// </summary>
        public async Task<JobOutcome> ConcludeAsync(JobOutcome outcome)
        {
            _arrival.TrySetResult(null);
            bool followsUndone = previous is not null && await previous._isUndone.Task.ConfigureAwait(false);
            return IsUnhandled || (followsUndone && outcome.IsSuccess) ? Unhandled : outcome;
        }

        /// <summary>Lets the next job report its outcome.</summary>
        public void OnConcluded(bool hasSucceeded)
        {
            _arrival.TrySetResult(null);
            _isUndone.TrySetResult(
                (IsReportedSuccess && !hasSucceeded) || previous?._isUndone.Task is { IsCompleted: true, Result: true }
            );
        }
    }
}
