namespace RaftQueue.Client;

/// <summary>
/// The jobs of one group in one lease response, for an ordered batch handler. They pass through middleware concurrently, so they
/// reach the handler in any order, or not at all. They take turns in reporting their outcomes. Thread-safe.
/// </summary>
internal sealed class JobSequence
{
    /// <summary>Middleware may keep one job from the handler until another has ended, for example with a lock.</summary>
    private static readonly TimeSpan MaxArrivalWait = TimeSpan.FromSeconds(1);

    /// <summary>How long an outcome waits for those of the later jobs, in order to share a request with them.</summary>
    private static readonly TimeSpan MaxOutcomeWait = TimeSpan.FromMilliseconds(10);

    private readonly List<Position> _positions = [];
    private readonly TaskCompletionSource _postponed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _hasArrival;

    // Only the job whose turn it is uses this.
    private int _maxSharedOutcomes = int.MaxValue;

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

        /// <summary>The job's run once its outcome is known, or null if it has none to report.</summary>
        private readonly TaskCompletionSource<JobRun?> _concluded = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Whether this job or an earlier one may run again, although the handler reported its success.</summary>
        private readonly TaskCompletionSource<bool> _isUndone = new(TaskCreationOptions.RunContinuationsAsynchronously);

        private readonly int _index = sequence._positions.Count;

        public bool IsReportedSuccess { get; set; }

        /// <summary>The final result of the job's outcome, if a shared request has returned one.</summary>
        public LeaseResult? Result { get; set; }

        /// <summary>Completes when the earlier jobs have reported their outcomes, with whether one of them is undone.</summary>
        public Task<bool> Turn => previous?._isUndone.Task ?? Task.FromResult(false);

        /// <summary>Completes when the server postpones an outcome of the sequence for the first time.</summary>
        public Task Postponed => sequence._postponed.Task;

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

        /// <summary>Lets an earlier job send this job's outcome with its own.</summary>
        public void OnConcluded(JobRun run)
        {
            IsReportedSuccess |= run.Outcome!.IsSuccess;
            _arrival.TrySetResult(null);
            _concluded.TrySetResult(run.RunningJob.IsLeaseLost ? null : run);
        }

        /// <summary>Returns this job's run, and the runs directly after it that have the same kind of outcome.</summary>
        public async Task<List<JobRun>> CollectOutcomesAsync()
        {
            List<Position> rest = [.. sequence._positions.Skip(_index).Take(sequence._maxSharedOutcomes)];
            Task all = Task.WhenAll(rest.Select(each => each._concluded.Task));
            await all.WaitAsync(MaxOutcomeWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Type kind = _concluded.Task.Result!.Outcome!.GetType();
            return
            [
                .. rest.Select(each =>
                        each is { Result: null, _concluded.Task.IsCompleted: true } ? each._concluded.Task.Result : null
                    )
                    .TakeWhile(run => run?.Outcome!.GetType() == kind)
                    .Cast<JobRun>(),
            ];
        }

        /// <summary>Halves the next requests, because any of the outcomes, or their size, may have caused the failure.</summary>
        public void OnSharedRequestFailed(int outcomes) => sequence._maxSharedOutcomes = Math.Max(1, outcomes / 2);

        public void OnPostponed()
        {
            if (!_isUndone.Task.IsCompleted)
                sequence._postponed.TrySetResult();
        }

        /// <summary>Passes the turn to the next job. Only the first call counts.</summary>
        public void EndTurn(bool hasSucceeded)
        {
            _arrival.TrySetResult(null);
            _concluded.TrySetResult(null);
            _isUndone.TrySetResult((IsReportedSuccess && !hasSucceeded) || Turn is not { IsCompleted: true, Result: false });
        }
    }
}
