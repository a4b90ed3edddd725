using System.Collections.Immutable;
using System.Text;

namespace RaftQueue.Client.Workers;

/// <summary>A leased job that a handler is processing.</summary>
public sealed partial class RunningJob
{
    private ImmutableList<FollowUp> _followUps = [];
    private RunLog? _log;
    private int _state;
    private volatile string? _progress;
    private int _reports;

    internal RunningJob(JobInfo job, string token)
    {
        Job = job;
        Token = token;
    }

    public JobInfo Job { get; internal set; }

    /// <summary>Gets the lease token.</summary>
    public string Token { get; }

    /// <summary>
    /// Gets the fencing token, which increases with every lease in the queue. Pass it to downstream systems that must reject
    /// writes from a worker whose lease has expired.
    /// </summary>
    public long Fence => Job.Lease!.Fence;

    /// <summary>
    /// Gets whether the lease is lost: either a node reported the loss, or no node has responded for a long time after the lease
    /// expired. The handler's outcome is then ignored, and another worker may be running the job.
    /// </summary>
    public bool IsLeaseLost => (Volatile.Read(ref _state) & 1) != 0;

    /// <summary>Gets whether cancellation of the job has been requested.</summary>
    public bool IsCancelRequested => (Volatile.Read(ref _state) & 2) != 0;

    /// <summary>
    /// Gets or sets the progress that clients see when they read the job, at most 4 KiB. Changes are sent within about a second,
    /// so a job that finishes sooner reports no progress. Use the job's result for final output.
    /// </summary>
    public JsonText? Progress
    {
        get => _progress is { } text ? new JsonText(text) : null;
        set => _progress = value?.Text;
    }

    /// <summary>Signaled when the job must not wait for other jobs to join its batch, because none will come.</summary>
    internal CancellationToken FlushBatch { get; init; }

    /// <summary>A <see cref="System.Diagnostics.Stopwatch"/> timestamp from before the job was leased.</summary>
    internal long LeaseRequestedAt { get; init; }

    /// <summary>Signaled when a shutdown cancels the handler, if that handler may then return with unfinished work.</summary>
    internal CancellationToken Aborting { get; init; }

    /// <summary>Whether a batch handler has explicitly set the outcome of this job.</summary>
    internal bool HasBatchOutcome { get; set; }

    internal OpenBatches? OpenBatches { get; init; }

    /// <summary>The job's position among those that an ordered batch handler receives together, or null.</summary>
    internal JobSequence.Position? InSequence { get; set; }

    /// <summary>The earlier failures that count toward the limit, given the progress of this run so far.</summary>
    internal int FailuresSinceProgress => State is { HasProgressed: true } ? 0 : Job.Failures;

    internal int FollowUpCount => Volatile.Read(ref _followUps).Count;

    /// <summary>Identifies the call of a batch handler that the current code belongs to.</summary>
    internal static AsyncLocal<object?> BatchCall { get; } = new();

    /// <summary>The batch call that is repeated for this job alone. Its remaining tasks must not add follow-up jobs.</summary>
    internal object? DiscardedBatchCall { get; set; }

    /// <summary>The lines to send, or null if the run has logged nothing.</summary>
    internal RunLog? Logs => Volatile.Read(ref _log);

    /// <summary>
    /// Adds a line to the job's log, which anyone who may read the job's payload can read. Lines are sent within about a second,
    /// and with the outcome. The job keeps its newest 64 KiB, and a message is truncated to 16 KiB.
    /// </summary>
    /// <param name="message">The text.</param>
    /// <param name="level">A level of 1 to 32 bytes, such as <c>warning</c> or <c>error</c>. The default is <c>info</c>.</param>
    public void Log(string message, string? level = null)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (level is not null && Encoding.UTF8.GetByteCount(level) is 0 or > RunLog.MaxLevelBytes)
            throw new ArgumentException($"A level must have 1 to {RunLog.MaxLevelBytes} bytes.", nameof(level));
        LazyInitializer.EnsureInitialized(ref _log, static () => new RunLog()).Add(message, level);
    }

    /// <summary>
    /// Enqueues a job if this run succeeds (<see cref="JobOutcome.Done"/> or <see cref="JobOutcome.Reschedule"/>), atomically
    /// with that outcome. Any other outcome, including <see cref="JobOutcome.Dead"/>, enqueues nothing. At most 1,000 jobs, for
    /// any queues. To join them, give them a <see cref="NewJob.Ref"/> and add a job that depends on these references.
    /// </summary>
    /// <exception cref="InvalidOperationException">The call is made inside a step. The job fails permanently.</exception>
    public void Then(string queue, NewJob job) => Add(queue, job, ifDead: false);

    /// <summary>
    /// Enqueues a job if this run fails permanently, atomically with that outcome: the handler returns
    /// <see cref="JobOutcome.Dead"/>, or fails or throws on the job's last attempt. Nothing is enqueued if the job will be
    /// retried, if <see cref="IsCancelRequested"/>, or if the job dies without a report from its worker (lease expiry, timeout).
    /// At most 1,000 jobs, for any queues.
    /// </summary>
    public void ThenIfDead(string queue, NewJob job) => Add(queue, job, ifDead: true);

    /// <summary>
    /// Replaces a success with a release if a shutdown has cancelled the handler, which may have returned early because of that.
    /// </summary>
    internal JobOutcome UnlessCutShort(JobOutcome returned)
    {
        if (!Aborting.IsCancellationRequested || returned is not JobOutcome.Success || HasBatchOutcome)
            return returned;
        JobOutcome release = JobOutcome.Release(reason: "The worker shut down.");

        // Otherwise the release would count as a snooze, and a step that is still running as the handler's mistake.
        _ = FindResumable()?.End(release);
        return release;
    }

    internal JobOutcome FailureOf(Exception exception)
    {
        string error = IsCancelRequested ? "cancelled" : exception.ToString();
        return new JobOutcome.Failure(error, Delay: null, PermanentFailureException.IsPermanent(exception))
        {
            Exception = exception,
        };
    }

    /// <summary>Returns an extension whose progress no earlier report of this run can replace, however late it arrives.</summary>
    internal Extend NewReport(TimeSpan duration, JsonText? progress) =>
        new(Token, duration, progress) { ProgressSequence = Interlocked.Increment(ref _reports) };

    /// <summary>Predicts whether the outcome makes the job dead, assuming that progress can still reset its failures.</summary>
    internal bool IsPermanentFailure(JobOutcome outcome) => IsFatal(outcome, FailuresSinceProgress);

    internal IReadOnlyList<FollowUp> FollowUpsFor(JobOutcome outcome)
    {
        // Only the cluster knows whether progress has reset the failures, so it decides whether these jobs are enqueued.
        bool mayDie = IsFatal(outcome, Job.Failures);
        return FollowUpCount > 0 && (mayDie || outcome.IsSuccess) ? Find(mayDie) : [];

        ImmutableList<FollowUp> Find(bool ifDead) => Volatile.Read(ref _followUps).FindAll(followUp => followUp.IfDead == ifDead);
    }

    /// <summary>
    /// Discards the follow-up jobs that the handler requested, except for the first <paramref name="count"/>. If
    /// <paramref name="keepIfDead"/> is true, the jobs that were requested with <see cref="ThenIfDead"/> are also kept.
    /// </summary>
    internal void DiscardFollowUps(int count, bool keepIfDead) =>
        ImmutableInterlocked.Update(ref _followUps, all =>
            [.. all.Where((followUp, i) => i < count || (keepIfDead && followUp.IfDead))]
        );

    internal void LoseLease() => Interlocked.Or(ref _state, 1);

    internal void RequestCancel() => Interlocked.Or(ref _state, 2);

    private bool IsFatal(JobOutcome outcome, int earlierFailures) =>
        outcome is JobOutcome.Failure failure && (failure.Final || earlierFailures + 1 >= Job.MaxAttempts) && !IsCancelRequested;

    private void Add(string queue, NewJob job, bool ifDead)
    {
        Resumable?.OnFollowUp();
        ImmutableInterlocked.Update(
            ref _followUps,
            static (all, added) => added.To.DiscardedBatchCall is { } call && call == BatchCall.Value ? all : all.Add(added.Job),
            (To: this, Job: new FollowUp(job with { Queue = queue }, ifDead, ExecutionContext.Capture()))
        );
    }

    /// <summary>
    /// A job that the handler requested with <see cref="Then"/> or <see cref="ThenIfDead"/>. <c>Context</c> is captured at that
    /// call, so that middleware sees the handler's ambient state.
    /// </summary>
    internal readonly record struct FollowUp(NewJob Job, bool IfDead, ExecutionContext? Context);
}
