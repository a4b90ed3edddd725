using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Leases jobs, and finishes, extends and releases leases. Thread-safe.</summary>
public sealed class LeaseService(Node node)
{
    private readonly WeightedQueueSelector _selector = new();

    /// <summary>
    /// Applies the acks and nacks that the request carries, then leases jobs. If <paramref name="aborted"/> is signaled, the
    /// granted jobs are released, unless they were granted under an idempotency key, because a retry may already have received
    /// them. The request's buffers may be reused as soon as this method returns its task.
    /// </summary>
    public async Task<LeaseOutcome> LeaseAsync(Caller caller, LeaseParameters request, CancellationToken aborted)
    {
        List<LeaseSegment> segments = request.Segments(node.Shards.Count, _selector);
        if (request.Finish.Count == 0)
            return new LeaseOutcome(await node.LeaseAsync(segments, request.WaitMs, aborted).ConfigureAwait(false), [])
            {
                HasKey = request.Key is not null,
            };

        // Submit the finished jobs' outcomes and a first lease attempt together, so that they share one round trip through the
        // log. Applying the outcomes may make more jobs available, so the request only starts waiting for a job afterwards.
        Task<LeaseVerbResults>[] finishing = [.. request.Finish.Select(SubmitAsync)];
        CommandOutcome leased = await node.LeaseAsync(segments, waitMs: 0, aborted).ConfigureAwait(false);
        LeaseVerbResults[] finished = await Task.WhenAll(finishing).ConfigureAwait(false);
        if (leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty })
        {
            long waitMs = finished.All(static result => result.AreOk) ? request.WaitMs : 0;
            leased = await node.LeaseAsync(segments, waitMs, aborted).ConfigureAwait(false);
        }

        var outcome = new LeaseOutcome(leased, finished) { HasKey = request.Key is not null };
        RevokeIfAbandoned(caller, outcome, aborted);
        return outcome;
    }

    /// <summary>
    /// Releases the granted jobs if the client has disconnected and cannot get them by retrying. Returns whether it did. A
    /// protocol that does more work between leasing and responding calls this before it sends any part of the grant.
    /// </summary>
    public bool RevokeIfAbandoned(Caller caller, in LeaseOutcome outcome, CancellationToken aborted)
    {
        if (!aborted.IsCancellationRequested || outcome.HasKey || !outcome.IsGrant)
            return false;
        node.Revoke(outcome.Leased.Shard, outcome.Leased.Result.Span);
        return true;
    }

    /// <summary>
    /// Submits the batch's commands to all shards concurrently. Its buffers may be reused as soon as this method returns its
    /// task.
    /// </summary>
    public Task<LeaseVerbResults> FinishAsync(Caller caller, LeaseVerbBatch batch) => SubmitAsync(batch);

    private async Task<LeaseVerbResults> SubmitAsync(LeaseVerbBatch batch)
    {
        var sent = new List<Task<CommandOutcome>>(1);
        foreach ((ShardId shard, PooledBuffer command) in batch.Commands())
            sent.Add(node.SubmitAsync(shard, batch.Verb.ToCommand(), command).AsTask());
        return new LeaseVerbResults(batch, await Task.WhenAll(sent).ConfigureAwait(false));
    }
}
