using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>
/// Enqueues jobs, waits for them and changes them. Inject this interface, and replace it with a mock in unit tests.
/// <see cref="RaftQueueClient"/> implements it, and is thread-safe.
/// </summary>
/// <remarks>
/// Every method throws <see cref="RaftQueueException"/> if the cluster rejects the request, or is unavailable for
/// <see cref="RaftQueueClientOptions.MaxRetryDuration"/>. A cancellation token ends the wait, but the request may still take
/// effect. Payloads and results use <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>.
/// </remarks>
// The overloads with options have priority, because the compiler would otherwise take "new() { … }" for a CancellationToken.
// Unlike virtual methods, an interface hides disposal and the administration and lease clients. Its calls are not extension
// methods, which a mock cannot verify. A new setting is a property of the options, so that the token stays last. Applications may
// implement the interface, so a method that is added within a major version needs a default implementation.
public interface IRaftQueueClient
{
    /// <summary>
    /// Enqueues a job in the queue that the payload's type declares with <see cref="JobOptionsAttribute"/>: <c>await
    /// jobs.EnqueueAsync(new Mail("ada@example.org"))</c>.
    /// </summary>
    /// <remarks>
    /// The payload is serialized as JSON, and its runtime type selects the handler. A <see cref="NewJob"/> is sent as it is. The
    /// call completes when a majority of the nodes have stored the job. Concurrent calls share requests.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// The job has no queue, or the payload is a list of typed jobs, which needs <c>EnqueueManyAsync</c>.
    /// </exception>
    /// <exception cref="NotSupportedException">A payload would lose data as JSON. The message names the member.</exception>
    /// <exception cref="RaftQueueException">
    /// The cluster rejected a job, or could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    Task<EnqueuedJob> EnqueueAsync<T>(T payload, CancellationToken cancellationToken = default);

    /// <summary>
    /// Enqueues a job with settings, such as a delay or a unique key: <c>await jobs.EnqueueAsync(mail, new() { Delay =
    /// TimeSpan.FromHours(1) })</c>.
    /// </summary>
    /// <inheritdoc cref="EnqueueAsync{T}(T, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<EnqueuedJob> EnqueueAsync<T>(T payload, EnqueueOptions? options, CancellationToken cancellationToken = default);

    /// <summary>Enqueues a job in the given queue, which is created if it does not exist.</summary>
    /// <inheritdoc cref="EnqueueAsync{T}(T, CancellationToken)"/>
    Task<EnqueuedJob> EnqueueAsync<T>(string queue, T payload, CancellationToken cancellationToken = default);

    /// <summary>Enqueues a job with settings in the given queue, which is created if it does not exist.</summary>
    /// <inheritdoc cref="EnqueueAsync{T}(string, T, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<EnqueuedJob> EnqueueAsync<T>(
        string queue,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    );

    /// <summary>Enqueues one job for each payload, in the queue that its type declares.</summary>
    /// <remarks>
    /// The call is atomic for up to 1,000 jobs and 7 MiB in one queue. Otherwise it sends several requests, which keep the order
    /// within each queue. Repeating it with the same <see cref="EnqueueOptions.IdempotencyKey"/> enqueues only the missing jobs.
    /// To give each job its own settings, pass <see cref="NewJob"/> items.
    /// </remarks>
    /// <returns>One result for each payload, in the same order.</returns>
    /// <exception cref="ArgumentException">A job has no queue, or the options give all jobs the same unique key.</exception>
    /// <exception cref="NotSupportedException">A payload would lose data as JSON. The message names the member.</exception>
    /// <exception cref="RaftQueueException">
    /// The cluster rejected a job, or could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(IEnumerable<T> payloads, CancellationToken cancellationToken = default);

    /// <summary>Enqueues one job for each payload, all with the same settings.</summary>
    /// <inheritdoc cref="EnqueueManyAsync{T}(IEnumerable{T}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    );

    /// <summary>Enqueues one job for each payload in the given queue, which is created if it does not exist.</summary>
    /// <inheritdoc cref="EnqueueManyAsync{T}(IEnumerable{T}, CancellationToken)"/>
    Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        string queue,
        IEnumerable<T> payloads,
        CancellationToken cancellationToken = default
    );

    /// <summary>Enqueues one job for each payload in the given queue, all with the same settings.</summary>
    /// <inheritdoc cref="EnqueueManyAsync{T}(string, IEnumerable{T}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        string queue,
        IEnumerable<T> payloads,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Enqueues a job that starts after the job <paramref name="id"/> has succeeded, in the queue that the payload's type
    /// declares: <c>await jobs.ContinueWithAsync(video.Id, new Mail("ada@example.org"))</c>.
    /// </summary>
    /// <remarks>
    /// An unknown id is rejected with <c>job_not_found</c>. If that job dies or is cancelled, the new job dies.
    /// </remarks>
    /// <inheritdoc cref="EnqueueAsync{T}(T, CancellationToken)"/>
    Task<EnqueuedJob> ContinueWithAsync<T>(string id, T payload, CancellationToken cancellationToken = default);

    /// <summary>
    /// Enqueues a job that starts after another job, with settings such as <see cref="EnqueueOptions.Queue"/> or
    /// <see cref="EnqueueOptions.OnDependencyFailure"/>.
    /// </summary>
    /// <inheritdoc cref="ContinueWithAsync{T}(string, T, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<EnqueuedJob> ContinueWithAsync<T>(
        string id,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Enqueues up to 10,000 jobs, and a continuation that receives their results when all have succeeded. The continuation uses
    /// the same queue, unless it or its type names another.
    /// </summary>
    /// <remarks>
    /// The call is atomic for fewer than 1,000 jobs and 7 MiB, if the continuation uses the same queue. Otherwise a crash can
    /// leave jobs without a continuation, until you repeat the call with the same <see cref="EnqueueOptions.IdempotencyKey"/>.
    /// Jobs that finish early must be retained (<see cref="JobSettings.Keep"/>) until the continuation is enqueued.
    /// </remarks>
    /// <returns>The continuation.</returns>
    /// <exception cref="ArgumentException">The continuation would have more than 10,000 dependencies.</exception>
    /// <exception cref="NotSupportedException">A payload would lose data as JSON. The message names the member.</exception>
    /// <exception cref="RaftQueueException">
    /// The cluster rejected a job, or could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    Task<EnqueuedJob> EnqueueWithContinuationAsync<T, TNext>(
        string queue,
        IEnumerable<T> payloads,
        TNext continuation,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Enqueues jobs and their continuation. The options apply to the continuation, except that
    /// <see cref="EnqueueOptions.IdempotencyKey"/> and <see cref="EnqueueOptions.WaitForCapacity"/> cover all jobs.
    /// </summary>
    /// <inheritdoc cref="EnqueueWithContinuationAsync{T, TNext}(string, IEnumerable{T}, TNext, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<EnqueuedJob> EnqueueWithContinuationAsync<T, TNext>(
        string queue,
        IEnumerable<T> payloads,
        TNext continuation,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    );

    /// <summary>Returns a job, or null if it does not exist. To detect a failure, use <see cref="JobInfo.HasFailed"/>.</summary>
    Task<JobInfo?> GetJobAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until a job has finished or the timeout has elapsed, and returns it in either case; see
    /// <see cref="JobInfo.IsFinished"/>. Returns null if the job does not exist.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The timeout is negative, and is not <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </exception>
    Task<JobInfo?> WaitForJobAsync(string id, TimeSpan timeout, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits without a time limit until a job has succeeded, and returns its handler's result: <c>Receipt receipt = await
    /// jobs.WaitForResultAsync&lt;Receipt&gt;(job.Id)</c>.
    /// </summary>
    /// <remarks>
    /// The wait outlasts retries and outages, and ending it does not cancel the job. A result is available for the job's
    /// <see cref="JobSettings.Keep"/>. If a job can succeed without one, use a nullable type, because its result is null.
    /// </remarks>
    /// <exception cref="JobFailedException">The job died, was cancelled, or was moved to another queue.</exception>
    /// <exception cref="JsonException">The result is not compatible with the type.</exception>
    /// <exception cref="RaftQueueException">
    /// The job does not exist or was deleted (<c>job_not_found</c>), or the token may not read results (<c>forbidden</c>).
    /// </exception>
    Task<TResult> WaitForResultAsync<TResult>(string id, CancellationToken cancellationToken = default);

    /// <summary>Waits for a limited time until a job has succeeded, and returns its handler's result.</summary>
    /// <exception cref="TimeoutException">The cluster reported the job as unfinished after the timeout.</exception>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The timeout is negative, and is not <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </exception>
    /// <inheritdoc cref="WaitForResultAsync{TResult}(string, CancellationToken)"/>
    Task<TResult> WaitForResultAsync<TResult>(string id, TimeSpan timeout, CancellationToken cancellationToken = default);

    /// <summary>
    /// Cancels a job and returns it, or returns null if it does not exist. The job becomes <see cref="JobState.Cancelled"/>
    /// immediately, unless it is running: then it stays <see cref="JobState.Leased"/> with <see cref="JobInfo.CancelRequested"/>
    /// set.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job has already succeeded, or is dead and does not hold its group (<c>wrong_state</c>).
    /// </exception>
    Task<JobInfo?> CancelAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes a dead, cancelled or succeeded job ready again and resets its attempt count. Returns null if the job does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job is not finished, or has succeeded and has messages (<c>wrong_state</c>); or another job now holds its unique key,
    /// or a replacement of the job has started (<c>unique_conflict</c>).
    /// </exception>
    Task<JobInfo?> RetryAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Updates a job. Returns the updated job, or null if it does not exist.</summary>
    /// <exception cref="RaftQueueException">
    /// The job is leased, a due time was given for a finished job, or a different payload needs
    /// <see cref="JobChange.ClearResumeState"/> or <see cref="JobChange.Messages"/> (<c>wrong_state</c>); or the job has a
    /// different version (<c>version_mismatch</c>).
    /// </exception>
    Task<JobInfo?> ChangeAsync(string id, JobChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Completes an external job (see <see cref="NewJob.External"/>), so that it succeeds and the jobs that wait for it can run.
    /// Returns the job, or null if it does not exist. Repeating the call with the same result has no further effect.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The job is not external, has timed out, was cancelled, or was completed differently (<c>wrong_state</c>).
    /// </exception>
    Task<JobInfo?> CompleteAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Completes an external job with a result, which is serialized like a payload.</summary>
    /// <inheritdoc cref="CompleteAsync(string, CancellationToken)"/>
    Task<JobInfo?> CompleteAsync<TResult>(string id, TResult result, CancellationToken cancellationToken = default);

    /// <summary>
    /// Completes an external job with an error, which must not be empty, so that the job is dead. Returns the job, or null if it
    /// does not exist. Repeating the call with the same error has no further effect.
    /// </summary>
    /// <inheritdoc cref="CompleteAsync(string, CancellationToken)" path="/exception"/>
    Task<JobInfo?> CompleteWithErrorAsync(string id, string error, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates or replaces a recurring schedule, in the queue that the payload's type declares: <c>await
    /// jobs.PutScheduleAsync("digest:42", new Digest(42), "0 8 * * *")</c>.
    /// </summary>
    /// <remarks>
    /// The cron expression is in UTC. For a time zone, an interval or another queue, pass a <see cref="NewSchedule"/>.
    /// </remarks>
    /// <exception cref="ArgumentException">The type declares no queue.</exception>
    /// <exception cref="RaftQueueException">
    /// The name or the expression is invalid (<c>invalid_request</c>), or the token lacks the <c>operate</c> role.
    /// </exception>
    Task<ScheduleInfo> PutScheduleAsync<T>(string name, T payload, string cron, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates or replaces a recurring schedule. If its timing is unchanged, the upcoming run times are preserved.
    /// </summary>
    Task<ScheduleInfo> PutScheduleAsync(string name, NewSchedule schedule, CancellationToken cancellationToken = default);

    /// <summary>Deletes a schedule, but not the jobs that it created. Returns false if the schedule does not exist.</summary>
    Task<bool> DeleteScheduleAsync(string name, CancellationToken cancellationToken = default);
}
