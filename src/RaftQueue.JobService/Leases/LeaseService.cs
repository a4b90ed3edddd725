using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Leases jobs, and finishes, extends and releases leases. Thread-safe.</summary>
public sealed class LeaseService(Node node)
{
    private readonly QueueTurns _turns = new();

    /// <summary>
    /// Applies the request's outcomes, then leases jobs. If <paramref name="callerGone"/> is signaled, the granted jobs are
    /// released, unless they were granted under an idempotency key, because a retry may already have received them. The request's
    /// buffers may be reused as soon as this method returns its task.
    /// </summary>
    public async Task<LeaseOutcome> LeaseAsync(LeaseOrder order, CancellationToken callerGone)
    {
        List<LeaseSegment> segments = order.Segments(node.Shards.Count, _turns);
        if (order.Finish.Count == 0) return new LeaseOutcome(await node.LeaseAsync(segments, order.WaitMs, callerGone).ConfigureAwait(false), []);

        // The first lease command is submitted together with the outcomes, so that they share one round trip through the log.
        // Applying the outcomes may make more jobs available, so the request only starts waiting afterwards.
        Task<TokenResults>[] finishing = [.. order.Finish.Select(FinishAsync)];
        CommandOutcome leased = await node.LeaseAsync(segments, waitMs: 0, callerGone).ConfigureAwait(false);
        TokenResults[] finished = await Task.WhenAll(finishing).ConfigureAwait(false);
        if (leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty })
        {
            long waitMs = finished.All(static result => result.AreOk) ? order.WaitMs : 0;
            leased = await node.LeaseAsync(segments, waitMs, callerGone).ConfigureAwait(false);
        }

        var outcome = new LeaseOutcome(leased, finished);
        if (callerGone.IsCancellationRequested && order.Key is null && outcome.IsGrant) node.Revoke(leased.Shard, leased.Result.Span);
        return outcome;
    }

    /// <summary>
    /// Submits the batch's commands to all shards concurrently. Its buffers may be reused as soon as this method returns its
    /// task.
    /// </summary>
    public async Task<TokenResults> FinishAsync(TokenBatch batch)
    {
        var sent = new List<Task<CommandOutcome>>(1);
        foreach ((ShardId shard, PooledBuffer command) in batch.Commands()) sent.Add(node.SubmitAsync(shard, batch.Verb, command).AsTask());
        return new TokenResults(batch, await Task.WhenAll(sent).ConfigureAwait(false));
    }
}
