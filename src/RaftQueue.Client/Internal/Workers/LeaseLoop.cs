using System.Diagnostics;

namespace RaftQueue.Client;

/// <summary>
/// Leases a worker's jobs, one request at a time, and releases prefetched jobs that do not start. The loop has its own thread and
/// makes only blocking calls, so handlers that exhaust the thread pool cannot delay it.
/// </summary>
/// <param name="ended">Signaled when the worker is stopped or aborted.</param>
internal sealed partial class LeaseLoop(
    RaftQueueClient client,
    WorkerOptions options,
    WorkerSlots slots,
    JobRunner runner,
    CancellationToken ended
)
{
    /// <summary>The server's limit for the jobs, and for the outcomes, of one request.</summary>
    private const int MaxJobsPerRequest = 1000;

    /// <summary>The most types that a request can name. Further types are leased one job of a group at a time.</summary>
    private const int MaxOrderedTypes = 100;

    /// <summary>How long to lease without prefetching after a request has exceeded a node's <c>Limits:LeaseJobs</c>.</summary>
    private const long PrefetchPauseMs = 60_000;

    /// <summary>
    /// How long a worker with <c>StopWhenEmpty</c> waits for a job that a rate or concurrency limit holds back, before it checks
    /// again whether its queues are empty.
    /// </summary>
    private static readonly TimeSpan HeldBackWait = TimeSpan.FromSeconds(1);

    /// <summary>A poll that leaves out a queue is short, because its postponed outcomes may succeed meanwhile.</summary>
    private static readonly TimeSpan MaxPartialWait = TimeSpan.FromSeconds(1);

    private long _remaining = options.MaxJobs ?? long.MaxValue;
    private TimeSpan _wait = options.StopWhenEmpty ? TimeSpan.Zero : options.MaxWaitTime;
    private long _prefetchFrom;
    private long _requestedAt;

    /// <summary>The backoff before the next lease request, or null if the last request succeeded.</summary>
    private TimeSpan? _backoff;

    /// <summary>The request whose outcome is unknown. It is repeated with its key, so that no grant is lost.</summary>
    private (LeaseRequest Request, string Key)? _unanswered;

    /// <summary>Returns when the worker has stopped and all outcomes have been reported.</summary>
    public void Run()
    {
        try
        {
            LeaseUntilStopped();
            if (
                _unanswered is var (request, key)
                && BlockingCalls.Run(() => client.Leases.ReleaseGrantedJobsAsync(request, key)) is { } failure
            )
                options.OnError?.Invoke(failure);
            runner.Failure?.Throw();
        }
        catch (Exception exception)
        {
            // The caller gets the exception only after the running jobs, which can take hours.
            options.OnLeaseRequest?.Invoke(exception);
            throw;
        }
        finally
        {
            slots.Stop();
            try
            {
                HandBack(slots.WaitForStep(heldJobs: 0));
            }
            finally
            {
                slots.WaitUntilIdle();
            }
        }
    }

    private void LeaseUntilStopped()
    {
        using CancellationTokenRegistration stop = ended.Register(slots.Stop);
        for (int heldJobs = int.MaxValue; _remaining > 0; )
        {
            WorkerStep step = slots.WaitForStep(heldJobs);
            if (step.FreeSlots == 0 || ended.IsCancellationRequested)
            {
                HandBack(step);
                if (step.IsLast || ended.IsCancellationRequested)
                    return;
                continue;
            }

            heldJobs = int.MaxValue;
            if (_unanswered is null && options.Throttle is { } throttle)
                step = throttle.Restrict(step);
            if (step.FreeSlots == 0)
            {
                HandBack(step);
                options.Throttle!.WaitForCapacity();
                continue;
            }

            if (_unanswered is not null)
                HandBack(step);
            LeaseRequest request = _unanswered?.Request ?? CreateRequest(step);
            bool defersPullAhead = DefersPullAhead;
            if (Lease(request, _unanswered is null ? step.Outcomes : []) is not { } runs)
                continue;
            Start(runs, request.MaxJobs);
            if (runs.Length > 0 || step.Outcomes.Count > 0 || defersPullAhead)
                continue;
            if (step.IsThrottled)
                options.Throttle!.WaitForCapacity();
            if (request.Queues.Count < step.Queues.Count || step.IsThrottled || !options.StopWhenEmpty)
                continue;

            // The outcome of a job may make further jobs ready, so ask again after each one.
            if (step.HeldJobs > 0)
                heldJobs = step.HeldJobs;
            else if (AreJobsHeldBack())
                _wait = HeldBackWait;
            else
                return;
        }
    }

    /// <summary>Makes the step's jobs report their outcomes separately, and releases its prefetched jobs.</summary>
    private void HandBack(WorkerStep step)
    {
        foreach (PendingOutcome outcome in step.Outcomes)
            outcome.SetResult(null);
        if (step.ToRelease.Length == 0)
            return;
        string reason = step.IsLast ? "The worker shut down." : "The worker prefetched the job, but its handlers were busy.";
        ReleaseUnstarted(step.ToRelease, run => new Release(run.RunningJob.Token) { Reason = reason });
    }

    private void ReleaseUnstarted(JobRun[] runs, Func<JobRun, Release> releaseOf)
    {
        Release[] releases = [.. runs.Select(releaseOf)];
        foreach (JobRun run in runs)
            run.Dispose();
        using var timeout = new ShutdownTimeout(ended);
        try
        {
            IReadOnlyList<LeaseResult> results = BlockingCalls.Run(() => client.Leases.ReleaseAsync(releases, timeout.Token));
            if (results.FirstOrDefault(result => result.Status is not (LeaseStatus.Ok or LeaseStatus.LeaseLost)) is { } failed)
                OnNotReleased(failed.Code, failed.Detail ?? failed.Status.ToString());
        }
        catch (OperationCanceledException) when (timeout.Token.IsCancellationRequested)
        {
            OnNotReleased(code: null, "No node responded in time.");
        }
        catch (RaftQueueException exception)
        {
            OnNotReleased(exception.Code, exception.Message);
        }
    }

    private void OnNotReleased(string? code, string detail) =>
        options.OnError?.Invoke(
            new RaftQueueException(
                code ?? "outcome_unknown",
                $"Unstarted jobs may not have been released, in which case they run after their leases expire: {detail}"
            )
        );

    /// <summary>
    /// Returns whether a rate or concurrency limit is temporarily keeping ready jobs from being leased. Paused queues do not
    /// count, because a pause may last indefinitely. Returns false if the token may not read the queues.
    /// </summary>
    private bool AreJobsHeldBack()
    {
        try
        {
            return options.Queues.Any(queue =>
                BlockingCalls.Run(() => client.Administration.GetQueueAsync(QueuesConverter.NameOf(queue), ended))
                    is { Paused: false, Counts.Ready: > 0 }
            );
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            return false;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            return false;
        }
        catch (RaftQueueException exception) when (IsTransient(exception))
        {
            options.OnError?.Invoke(exception);
            ended.WaitHandle.WaitOne(Worker.ErrorDelay);
            return true;
        }
    }

    private static bool IsTransient(RaftQueueException exception) =>
        exception.IsOutcomeUnknown || exception.Status is 0 or 429 or >= 500;

    private LeaseRequest CreateRequest(WorkerStep step)
    {
        int maxJobs = (int)Math.Min(Math.Min(step.FreeSlots, _remaining), MaxJobsPerRequest);
        int prefetch = Environment.TickCount64 < _prefetchFrom ? 0 : Math.Min(step.Prefetch, MaxJobsPerRequest - maxJobs);
        IEnumerable<object> items = step.Outcomes.Take(MaxJobsPerRequest).Select(outcome => outcome.Item);
        items = items.Take(client.Leases.CountThatFit(items));
        TimeSpan wait = step.Queues.Count < options.Queues.Count && _wait > MaxPartialWait ? MaxPartialWait : _wait;
        var request = new LeaseRequest(step.Queues)
        {
            MaxJobs = maxJobs,
            Prefetch = prefetch > 0 ? prefetch : null,
            LeaseDuration = options.LeaseDuration,

            // A request that reports outcomes does not long-poll, because that would delay their results. Neither does the first
            // request after a failure, which checks whether the cluster has recovered, or one that omits a throttled queue.
            Wait = step.Outcomes.Count > 0 || step.IsThrottled || _backoff is not null ? TimeSpan.Zero : wait,
            Worker = options.Name,
            OrderedBatchTypes = options.OrderedBatchTypes?.Take(MaxOrderedTypes).ToArray(),
            OrderedBatchSize = options.OrderedBatchSize > MaxJobsPerRequest ? MaxJobsPerRequest : options.OrderedBatchSize,
            PullAhead = runner.MayPullAhead ? options.PullAhead : null,
            Finish =
                step.Outcomes.Count == 0
                    ? null
                    : new LeaseItems
                    {
                        Acks = items.OfType<Ack>(),
                        Nacks = items.OfType<Nack>(),
                        Reschedules = items.OfType<Reschedule>(),
                    },
        };
        return _hasClusterVersion ? request : WithVersionCheck(request);
    }

    /// <summary>
    /// Sends a lease request that also reports the outcomes of finished jobs. Returns the leased jobs, or null if the request
    /// failed or was cancelled.
    /// </summary>
    private JobRun[]? Lease(LeaseRequest request, IReadOnlyList<PendingOutcome> outcomes)
    {
        try
        {
            JobRun[] runs = Send(request, outcomes);
            (_backoff, _hasClusterVersion) = (null, true);
            options.OnLeaseRequest?.Invoke(null);
            return runs;
        }
        catch (OperationCanceledException exception) when (ended.IsCancellationRequested)
        {
            if (exception.InnerException is RaftQueueException failure)
                options.OnError?.Invoke(failure);
        }
        catch (RaftQueueException exception)
            when (request.Prefetch > 0 && exception.Errors.Any(error => error.Pointer == "/prefetch"))
        {
            _prefetchFrom = Environment.TickCount64 + PrefetchPauseMs;
        }
        catch (RaftQueueException exception)
            when (request.Finish is not null && _unanswered is null && (!exception.IsOutcomeUnknown || exception.IsUndeliverable))
        {
            // The lease request had no effect, so the job outcomes that it carried are sent in separate requests instead. If the
            // error persists, the next lease request reports it.
        }
        catch (RaftQueueException exception) when (IsClusterTooOld(exception))
        {
            BackOff(new RaftQueueException("upgrade_required", ClusterTooOld, exception), isTransient: false);
        }
        catch (RaftQueueException exception) when (IsTransient(exception) || options.OnLeaseRequest is not null)
        {
            BackOff(exception, IsTransient(exception));
        }

        return null;
    }

    private void BackOff(RaftQueueException error, bool isTransient)
    {
        options.OnLeaseRequest?.Invoke(error);
        options.OnError?.Invoke(error);
        _backoff = isTransient || _backoff is null ? Worker.ErrorDelay : Worker.NextBackoff(_backoff.Value);
        ended.WaitHandle.WaitOne(_backoff.Value);
    }

    private JobRun[] Send(LeaseRequest request, IReadOnlyList<PendingOutcome> outcomes)
    {
        var byToken = new Dictionary<string, LeaseResult>(outcomes.Count, StringComparer.Ordinal);
        bool isRepeat = _unanswered is not null;
        string? key = _unanswered?.Key ?? client.Leases.NewLeaseKey(request);
        _unanswered = null;
        if (!isRepeat)
            _requestedAt = Stopwatch.GetTimestamp();
        try
        {
            LeaseReply reply = BlockingCalls.Run(() => client.Leases.FinishAndLeaseAsync(request, key, isRepeat, ended));
            foreach (LeaseResult result in reply.Results ?? [])
            {
                // An outcome without a result is reported separately, which shows whether it is the forbidden one.
                if (!result.IsForbidden)
                    byToken[result.Token] = result;
            }

            return runner.Keep(reply.Jobs, _requestedAt);
        }
        catch (RaftQueueException exception) when (key is not null && (isRepeat || exception.IsOutcomeUnknown))
        {
            if (exception is { IsUndeliverable: false, Status: 0 or 429 or (>= 500 and not 501) })
                _unanswered = (request with { Wait = TimeSpan.Zero }, key);
            throw;
        }
        finally
        {
            foreach (PendingOutcome outcome in outcomes)
                outcome.SetResult(byToken.GetValueOrDefault(outcome.Token));
        }
    }
}
