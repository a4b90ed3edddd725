using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Enqueues an object in the queue that its type declares with <see cref="JobOptionsAttribute"/>:
    /// <c>await client.EnqueueAsync(new Mail("ada@example.org"))</c>.
    /// </summary>
    /// <param name="payload">The payload, which is serialized with <see cref="RaftQueueClientOptions.Json"/>.</param>
    /// <param name="options">Settings for the job, which take precedence over those of its type.</param>
    /// <param name="cancellationToken">Cancels the wait. The job may still be enqueued.</param>
    /// <exception cref="ArgumentException">The type declares no queue, and <see cref="NewJob.Queue"/> is not set.</exception>
    /// <exception cref="RaftQueueException">The server rejected the job, or could not be reached in time.</exception>
    public Task<EnqueuedJob> EnqueueAsync<T>(T payload, NewJob? options = null, CancellationToken cancellationToken = default)
    {
        (string queue, NewJob job) = Route(payload, options);
        return EnqueueAsync(queue, job, cancellationToken);
    }

    /// <inheritdoc cref="EnqueueAsync{T}(T, NewJob?, CancellationToken)"/>
    public Task<EnqueuedJob> EnqueueAsync<T>(T payload, CancellationToken cancellationToken) =>
        EnqueueAsync(payload, options: null, cancellationToken);

    /// <summary>
    /// Enqueues an object as a JSON payload: <c>await client.EnqueueAsync("mail", new Mail("ada@example.org"))</c>. The job's
    /// <see cref="JobSettings.Type"/> is the name of the object's runtime type; see <see cref="JobTypes.NameOf"/>.
    /// </summary>
    /// <param name="queue">The queue name. The queue is created if it does not exist.</param>
    /// <param name="payload">The payload, which is serialized with <see cref="RaftQueueClientOptions.Json"/>.</param>
    /// <param name="options">Additional settings for the job.</param>
    /// <param name="cancellationToken">Cancels the wait. The job may still be enqueued.</param>
    /// <exception cref="ArgumentException">The payload is a list of jobs. Use <c>EnqueueManyAsync</c>.</exception>
    /// <exception cref="RaftQueueException">The server rejected the job, or could not be reached in time.</exception>
    public Task<EnqueuedJob> EnqueueAsync<T>(
        string queue,
        T payload,
        NewJob? options = null,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(queue, ToJob(payload, options), cancellationToken: cancellationToken);

    /// <summary>Enqueues an object as a JSON payload, using source-generated serialization.</summary>
    /// <exception cref="NotSupportedException">
    /// The payload has a derived type that the serializer context does not include.
    /// </exception>
    public Task<EnqueuedJob> EnqueueAsync<T>(
        string queue,
        T payload,
        JsonTypeInfo<T> jsonTypeInfo,
        NewJob? options = null,
        CancellationToken cancellationToken = default
    ) =>
        EnqueueAsync(
            queue,
            TypedJobs.Create(
                JsonText.FromPayload(TypedJobs.RequireSingle(payload, options), jsonTypeInfo),
                JobTypes.TypeOf(payload),
                options
            ),
            cancellationToken: cancellationToken
        );

    /// <summary>
    /// Enqueues a job that starts after another job has succeeded: <c>await client.ContinueWithAsync(video.Id, "mail", new
    /// Ready(video.Id))</c>. To wait for several jobs, or to also run after a failure, see <see cref="NewJob.DependsOn"/>.
    /// </summary>
    /// <param name="jobId">The id of the job to wait for, which can be in any queue.</param>
    /// <param name="queue">The queue of the new job. The queue is created if it does not exist.</param>
    /// <param name="payload">The payload, which is serialized with <see cref="RaftQueueClientOptions.Json"/>.</param>
    /// <param name="options">Additional settings for the new job.</param>
    /// <param name="cancellationToken">Cancels the wait. The job may still be enqueued.</param>
    /// <exception cref="RaftQueueException">
    /// The server rejected the job, for example because <paramref name="jobId"/> does not exist, or could not be reached in time.
    /// </exception>
    public Task<EnqueuedJob> ContinueWithAsync<T>(
        string jobId,
        string queue,
        T payload,
        NewJob? options = null,
        CancellationToken cancellationToken = default
    ) => ContinueWithAsync(jobId, queue, ToJob(payload, options), cancellationToken);

    /// <summary>Enqueues a job that starts after another job has succeeded, in the queue that its type declares.</summary>
    /// <inheritdoc cref="ContinueWithAsync{T}(string, string, T, NewJob?, CancellationToken)"/>
    /// <exception cref="ArgumentException">The type declares no queue, and <see cref="NewJob.Queue"/> is not set.</exception>
    public Task<EnqueuedJob> ContinueWithAsync<T>(
        string jobId,
        T payload,
        NewJob? options = null,
        CancellationToken cancellationToken = default
    )
    {
        (string queue, NewJob job) = Route(payload, options);
        return ContinueWithAsync(jobId, queue, job, cancellationToken);
    }

    /// <summary>Enqueues a job that starts after another job has succeeded.</summary>
    /// <inheritdoc cref="ContinueWithAsync{T}(string, string, T, NewJob?, CancellationToken)"/>
    // Prefers this overload to the generic ones, so that the queue's name is never taken for the payload.
    [OverloadResolutionPriority(1)]
    public Task<EnqueuedJob> ContinueWithAsync(
        string jobId,
        string queue,
        NewJob job,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(queue, job with { DependsOn = [.. job.DependsOn ?? [], jobId] }, cancellationToken);

    /// <summary>
    /// Deserializes the payload of a job that was enqueued with
    /// <see cref="EnqueueAsync{T}(string, T, NewJob?, CancellationToken)"/>.
    /// </summary>
    /// <exception cref="JsonException">The payload is missing or is not compatible with the type.</exception>
    public T ReadPayload<T>(JobInfo job)
    {
        Type type = JobTypes.DerivedTypesOf(typeof(T)).GetValueOrDefault(job.Type ?? "", typeof(T));
        return (T)(
            (job.Payload ?? default).ToObject(GetPayloadInfo(type))
            ?? throw new JsonException($"Job {job.Id} of queue {job.Queue} has no payload; a {typeof(T).Name} was expected.")
        );
    }

    /// <inheritdoc cref="JsonText.GetPayloadInfo"/>
    internal JsonTypeInfo GetPayloadInfo(Type type) => JsonText.GetPayloadInfo(type, _options.Json);

    /// <summary>Creates the job of a call that takes one payload.</summary>
    internal NewJob ToJob<T>(T payload, NewJob? options) => ItemToJob(TypedJobs.RequireSingle(payload, options), options);

    /// <summary>Creates a job from any payload. A <see cref="NewJob"/> is a job already, and is never serialized.</summary>
    internal NewJob ItemToJob<T>(T payload, NewJob? options)
    {
        if (payload is not NewJob job)
            return TypedJobs.Create(JsonText.FromPayload(payload, _options.Json), JobTypes.TypeOf(payload), options);
        return options is null ? job : throw new ArgumentException("Set the options on the NewJob itself.", nameof(options));
    }

    /// <summary>Creates a job from a payload, and returns it with the queue that its options or its type name.</summary>
    internal (string Queue, NewJob Job) Route<T>(T payload, NewJob? options) =>
        TypedJobs.Route(ToJob(payload, options), JobTypes.TypeOf(payload));
}
