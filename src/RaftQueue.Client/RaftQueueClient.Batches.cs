using System.Runtime.CompilerServices;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <inheritdoc/>
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        CancellationToken cancellationToken = default
    ) => EnqueueManyAsync(payloads, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    ) => new BatchSender(this, options).SendAsync(queue: null, payloads, cancellationToken);

    /// <inheritdoc/>
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        string queue,
        IEnumerable<T> payloads,
        CancellationToken cancellationToken = default
    ) => EnqueueManyAsync(queue, payloads, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        string queue,
        IEnumerable<T> payloads,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(queue);
        return new BatchSender(this, options?.ForQueue(queue)).SendAsync(queue, payloads, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<EnqueuedJob> EnqueueWithContinuationAsync<T, TNext>(
        string queue,
        IEnumerable<T> payloads,
        TNext continuation,
        CancellationToken cancellationToken = default
    ) => EnqueueWithContinuationAsync(queue, payloads, continuation, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public Task<EnqueuedJob> EnqueueWithContinuationAsync<T, TNext>(
        string queue,
        IEnumerable<T> payloads,
        TNext continuation,
        EnqueueOptions? options,
        CancellationToken cancellationToken = default
    ) => new BatchSender(this, options).SendWithContinuationAsync(queue, payloads, continuation, cancellationToken);
}
