using System.Globalization;
using System.Text.Json;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    private const int MaxDependencies = 10_000;

    /// <summary>
    /// Enqueues up to 10,000 jobs and a continuation job that starts when all of them have succeeded. The continuation can read
    /// their results from <see cref="Job.Dependencies"/>.
    /// </summary>
    /// <remarks>
    /// <para>The call is atomic if there are fewer than 1,000 jobs, their total size is at most 7 MiB, and the continuation uses
    /// the same queue.</para> <para>Otherwise the jobs are sent in several requests, followed by the continuation. If the process
    /// crashes in between, some jobs run without a continuation. To recover, repeat the call with the same
    /// <paramref name="idempotencyKey"/>, or give every job a unique key. Jobs that finish early must be retained
    /// (<see cref="JobSettings.Keep"/>) until the continuation is enqueued.</para>
    /// </remarks>
    /// <param name="queue">The queue name. The queue is created if it does not exist.</param>
    /// <param name="jobs">The jobs, which can run concurrently.</param>
    /// <param name="continuation">
    /// The continuation. It uses the same queue unless its <see cref="NewJob.Queue"/> is set or its payload's type declares a
    /// queue. If one of the jobs dies, the continuation also dies, unless its <see cref="NewJob.OnDependencyFailure"/> specifies
    /// otherwise.
    /// </param>
    /// <param name="idempotencyKey">
    /// An optional key of at most 120 characters. Repeating the call with the same key and jobs, even from another process,
    /// resumes where the first call stopped and creates no duplicates. By default, the cluster retains the key for an hour.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. Some or all of the jobs may still be enqueued.</param>
    /// <returns>The enqueue result of the continuation.</returns>
    /// <exception cref="ArgumentException">
    /// The continuation would have more than 10,000 dependencies. Nothing was enqueued.
    /// </exception>
    /// <exception cref="RaftQueueException">
    /// A request was rejected, or the cluster could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    public async Task<EnqueuedJob> BatchAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        NewJob continuation,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(jobs);
        ArgumentNullException.ThrowIfNull(continuation);
        List<string> dependsOn = [.. continuation.DependsOn ?? []];
        if (dependsOn.Count + jobs.Count > MaxDependencies)
            throw new ArgumentException($"A job can depend on at most {MaxDependencies} other jobs.", nameof(jobs));
        string lastQueue = continuation.Queue ?? continuation.DeclaredQueue ?? queue;
        NewJob last = continuation with { Queue = null };
        if (jobs.Count == 0)
            return await EnqueueAsync(lastQueue, last, idempotencyKey, cancellationToken: cancellationToken)
                .ConfigureAwait(false);
        if (lastQueue == queue && SplitIntoRequests([.. jobs, last]).Count == 1)
        {
            string[] names = [.. jobs.Select((_, i) => i.ToString(CultureInfo.InvariantCulture))];
            last = last with { DependsOn = [.. dependsOn, .. names.Select(name => "#" + name)] };
            NewJob[] all = [.. jobs.Select((job, i) => job with { Ref = names[i] }), last];
            return (
                await EnqueueBatchAsync(queue, all, idempotencyKey, cancellationToken: cancellationToken).ConfigureAwait(false)
            )[^1];
        }

        int before = dependsOn.Count;
        try
        {
            foreach ((int i, IReadOnlyList<NewJob> part) in SplitIntoRequests(jobs).Index())
            {
                string? key = idempotencyKey is null ? null : $"{idempotencyKey}:{i}";
                dependsOn.AddRange(
                    (
                        await EnqueueBatchAsync(queue, part, key, cancellationToken: cancellationToken).ConfigureAwait(false)
                    ).Select(job => job.Id)
                );
            }

            return await EnqueueAsync(
                    lastQueue,
                    last with
                    {
                        DependsOn = dependsOn,
                    },
                    idempotencyKey,
                    cancellationToken: cancellationToken
                )
                .ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (dependsOn.Count > before && !exception.IsOutcomeUnknown)
        {
            throw PartlyEnqueued(
                $"{dependsOn.Count - before} of {jobs.Count} jobs were enqueued, but the continuation was not",
                exception
            );
        }
    }

    private static List<List<NewJob>> SplitIntoRequests(IReadOnlyList<NewJob> jobs)
    {
        var parts = new List<List<NewJob>>();
        long bytes = 0;
        foreach (NewJob job in jobs)
        {
            int length = JsonSerializer.SerializeToUtf8Bytes(job, ClientJson.Relaxed.NewJob).Length;
            bytes += length;
            if (parts.Count == 0 || parts[^1].Count == MaxJobs || bytes > MaxBytes)
            {
                parts.Add([]);
                bytes = length;
            }

            parts[^1].Add(job);
        }

        return parts;
    }
}
