using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <inheritdoc/>
    public Task<EnqueuedJob> EnqueueAsync<T>(T payload, CancellationToken cancellationToken = default) =>
        EnqueueAsync(payload, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<EnqueuedJob> EnqueueAsync<T>(T payload, EnqueueOptions? options, CancellationToken cancellationToken = default)
    {
        (string queue, NewJob job) = Route(payload, options?.WithoutRequestSettings());
        return EnqueueJobAsync(queue, job, options?.IdempotencyKey, options?.WaitForCapacity, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<EnqueuedJob> EnqueueAsync<T>(string queue, T payload, CancellationToken cancellationToken = default) =>
        EnqueueAsync(queue, payload, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<EnqueuedJob> EnqueueAsync<T>(
        string queue,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        NewJob job = ToJob(payload, options?.ForQueue(queue).WithoutRequestSettings());
        return EnqueueJobAsync(queue, job, options?.IdempotencyKey, options?.WaitForCapacity, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<EnqueuedJob> ContinueWithAsync<T>(string id, T payload, CancellationToken cancellationToken = default) =>
        ContinueWithAsync(id, payload, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<EnqueuedJob> ContinueWithAsync<T>(
        string id,
        T payload,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        (string queue, NewJob job) = Route(payload, options?.WithoutRequestSettings());
        job = job with { DependsOn = [.. job.DependsOn ?? [], id] };
        return EnqueueJobAsync(queue, job, options?.IdempotencyKey, options?.WaitForCapacity, cancellationToken);
    }

    /// <summary>
    /// Deserializes the payload of a job that was enqueued with
    /// <see cref="EnqueueAsync{T}(string, T, EnqueueOptions?, CancellationToken)"/>.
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
    internal JsonTypeInfo GetPayloadInfo(Type type) => JsonText.GetPayloadInfo(type, _options.JsonSerializerOptions);

    /// <summary>Serializes a value. One that is JSON already needs no metadata from the application.</summary>
    internal JsonText? ToJson<T>(T value) =>
        value switch
        {
            null => null,
            JsonText json => json,
            _ => JsonText.FromPayload(value, _options.JsonSerializerOptions),
        };

    /// <summary>Creates the job of a call that takes one payload.</summary>
    internal NewJob ToJob<T>(T payload, EnqueueOptions? options) => ItemToJob(TypedJobs.RequireSingle(payload, options), options);

    /// <summary>Creates a job from any payload. A <see cref="NewJob"/> is a job already, and is never serialized.</summary>
    internal NewJob ItemToJob<T>(T payload, EnqueueOptions? options)
    {
        if (payload is EnqueueOptions or CancellationToken)
            throw new ArgumentException($"The payload is missing: its argument has the type {typeof(T).Name}.", nameof(payload));
        if (payload is not NewJob job)
            return TypedJobs.Create(
                JsonText.FromPayload(payload, _options.JsonSerializerOptions),
                JobTypes.TypeOf(payload),
                options?.ToJob()
            );
        return options is null ? job : throw new ArgumentException("Set the options on the NewJob itself.", nameof(options));
    }

    /// <summary>Creates a job from a payload, and returns it with the queue that its options or its type name.</summary>
    internal (string Queue, NewJob Job) Route<T>(T payload, EnqueueOptions? options) =>
        TypedJobs.Route(ToJob(payload, options), JobTypes.TypeOf(payload));
}
