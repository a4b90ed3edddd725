namespace RaftQueue.Client;

/// <summary>The result of a handler, which determines what happens to the job next.</summary>
public abstract record JobOutcome
{
    private JobOutcome() { }

    /// <summary>
    /// Returns an outcome that completes the job successfully, with an optional result. If the cluster rejects the result, for
    /// example as too large, the job is dead.
    /// </summary>
    public static JobOutcome Done(JsonText? result = null) => result is null ? Success.WithoutResult : new Success(result);

    /// <summary>
    /// Returns an outcome that fails this attempt. If attempts remain, the job is retried after <paramref name="delay"/>, or
    /// after its configured backoff if no delay is given.
    /// </summary>
    public static JobOutcome Failed(string error, TimeSpan? delay = null) => new Failure(error, delay, Final: false);

    /// <summary>Returns an outcome that fails the job permanently, even if attempts remain.</summary>
    public static JobOutcome Dead(string error) => new Failure(error, Delay: null, Final: true);

    /// <summary>
    /// Returns an outcome that releases the job back to its queue without counting the attempt. <paramref name="reason"/> is
    /// shown in the job's attempts. The job keeps its steps, so a release with a delay snoozes it.
    /// </summary>
    public static JobOutcome Release(TimeSpan? delay = null, string? reason = null) => new Return(delay, reason, Started: true);

    /// <summary>
    /// Returns an outcome that completes this run successfully and runs the same job again after <paramref name="delay"/>.
    /// </summary>
    /// <param name="startOver">
    /// Confirms that the next run repeats all steps. Without it, a job that has stored a step fails permanently.
    /// </param>
    /// <exception cref="ArgumentException">The payload is the JSON value <c>null</c>, which cannot replace a payload.</exception>
    public static JobOutcome Reschedule(TimeSpan delay, JsonText? payload = null, bool startOver = false) =>
        payload is { IsNull: true }
            ? throw new ArgumentException(
                "JSON null cannot replace a payload. Omit it, or use a value such as {}.",
                nameof(payload)
            )
            : new Repeat(delay, payload, startOver);

    /// <summary>Gets whether the outcome acks or reschedules the job.</summary>
    public bool IsSuccess => this is Success or Repeat;

    /// <summary>Gets whether the outcome releases the job without counting the attempt.</summary>
    public bool IsRelease => this is Return;

    /// <summary>Gets the error message of a failed attempt, or null if the attempt did not fail.</summary>
    public string? ErrorMessage => (this as Failure)?.Error;

    /// <summary>The jobs to enqueue atomically with this outcome, if any.</summary>
    internal IReadOnlyList<NewJob>? FollowUps { get; init; }

    /// <summary>Like <see cref="Release"/>, for a job that never reached its handler and therefore can still expire.</summary>
    internal static JobOutcome ReleaseUnstarted(TimeSpan? delay = null, string? reason = null) =>
        new Return(delay, reason, Started: false);

    internal sealed record Success(JsonText? Result) : JobOutcome
    {
        public static Success WithoutResult { get; } = new(Result: null);

        /// <summary>The result to store instead if the server rejects <see cref="Result"/>.</summary>
        public JsonText? FallbackResult { get; init; }

        /// <summary>Whether a requested cancellation takes precedence, on a cluster that supports it.</summary>
        public bool YieldsToCancellation { get; init; }
    }

    internal sealed record Failure(string Error, TimeSpan? Delay, bool Final) : JobOutcome
    {
        /// <summary>The exception that the handler threw, if that caused the failure.</summary>
        public Exception? Exception { get; init; }

        /// <summary>Returns this failure without its follow-up jobs, and with the reason for their rejection.</summary>
        public Failure WithoutFollowUps(string reason) =>
            this with
            {
                Error = $"A follow-up job was rejected: {reason}\n{Error}",
                FollowUps = null,
            };
    }

    internal sealed record Return(TimeSpan? Delay, string? Reason, bool Started) : JobOutcome
    {
        /// <summary>What the job waits for before it runs again, if anything.</summary>
        public JobWait? Wait { get; init; }

        /// <inheritdoc cref="Leases.Release.AwaitMessage"/>
        public AwaitedMessage? AwaitMessage { get; init; }

        /// <summary>
        /// The resume state that begins a wait or a sleep. No other request may carry it, because the next run would take the
        /// wait for finished.
        /// </summary>
        public ResumeDocument? State { get; init; }
    }

    internal sealed record Repeat(TimeSpan Delay, JsonText? Payload, bool StartsOver) : JobOutcome;
}
