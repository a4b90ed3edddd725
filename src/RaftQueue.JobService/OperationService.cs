using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Runs purges, redrives and bulk changes. An operation has one part in each shard that it affects. Thread-safe.
/// </summary>
public sealed class OperationService(Node node)
{
    public Task<ShardOutcomes> PurgeAsync(Caller caller, byte[] queue, IdempotencyKey? key) =>
        BeginAsync(caller, CommandType.Purge, queue, key);

    public Task<ShardOutcomes> RedriveAsync(Caller caller, byte[] queue, IdempotencyKey? key) =>
        BeginAsync(caller, CommandType.Redrive, queue, key);

    /// <summary>
    /// Starts a bulk change in the shard of its queue, or in all shards concurrently if its filter names no queue. If only some
    /// shards started it, repeating the call with the same key starts the rest.
    /// </summary>
    public async Task<ShardOutcomes> ChangeAsync(Caller caller, BulkChange change) =>
        new(
            await Task.WhenAll(ShardsOf(caller, change).Select(shard => BeginPartAsync(caller, shard, change).AsTask()))
                .ConfigureAwait(false)
        );

    /// <summary>Stops one shard's part of a move. Fails with <see cref="ResultCode.WrongState"/> if it has ended.</summary>
    public async Task<ResourceOutcome> StopMoveAsync(Caller caller, OperationId move, IdempotencyKey? key)
    {
        using var body = new PooledBuffer(256);
        StopMoveCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(key), move.Number);
        return new(await node.SubmitAsync(caller, move.Shard, CommandType.StopMove, body).ConfigureAwait(false));
    }

    /// <summary>Returns the shards that a bulk change affects. The caller must be allowed to use all its queues.</summary>
    internal IReadOnlyList<ShardId> ShardsOf(Caller caller, BulkChange change)
    {
        // The queues of a tree are not known in advance, so the state machine checks each job.
        if (change.Tree is null || change.Queue.Length > 0)
            caller.RequireQueue(change.Queue);
        if (change.To.Length > 0)
            caller.RequireQueue(change.To);
        if (change.SearchesPayloads)
            caller.RequirePayloadSearch();
        return change.Tree is { } root ? [root.Shard] : node.ShardsOf(change.Queue);
    }

    /// <summary>A denial is returned as an outcome, because other shards may have started their parts.</summary>
    internal ValueTask<CommandOutcome> BeginPartAsync(
        Caller caller,
        ShardId shard,
        BulkChange change,
        CancellationToken aborted = default
    )
    {
        ReadOnlyMemory<byte> body = change.To.Length == 0 ? change.Body : node.WithRemoteUsage(shard, change.Body, change.To);
        CommandType type = change.Tree is null ? CommandType.Bulk : CommandType.CancelTree;
        return node.SubmitAsync(shard, type, caller.AddTo(body).Span, aborted);
    }

    private async Task<ShardOutcomes> BeginAsync(Caller caller, CommandType type, byte[] queue, IdempotencyKey? key)
    {
        caller.RequireQueue(queue);
        using var body = new PooledBuffer(256);
        QueueCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(key), queue);
        return new([
            await node.SubmitAsync(caller, QueueName.ShardOf(queue, node.Shards.Count), type, body).ConfigureAwait(false),
        ]);
    }

    /// <summary>
    /// Returns the client-facing id of a purge, redrive or bulk change, which combines the ids that each shard assigned when it
    /// started its part.
    /// </summary>
    public static OperationName NameOf(ShardOutcomes started) =>
        new([
            .. started.Decided.Select(static outcome =>
            {
                bool isRead = CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result);
                Invariant.That(
                    OperationRow.TryRead(ref result.Body, out OperationRow row) && isRead,
                    "an accepted operation's id can be read"
                );
                return new OperationId(row.Number, outcome.Shard, row.Slot);
            }),
        ]);

    public Task<ReadOutcome[]> ReadAsync(Caller caller, OperationName name, ReadConsistency consistency) =>
        Task.WhenAll(
            name.Parts.Select(part =>
                node.ReadAsync(part.Shard, consistency, part, static (store, id, into) =>
                        store.TryWriteOperation(id, new MessagePackWriter(into))
                    )
                    .AsTask()
            )
        );

    /// <summary>
    /// Combines the progress of a purge, redrive or bulk change from the results of reading each of its parts. Returns null if
    /// the operation does not exist.
    /// </summary>
    public static OperationView? Sum(IEnumerable<ReadOutcome> parts) =>
        Sum([
            .. parts.Select(static read =>
            {
                if (!read.Found)
                    return (OperationView?)null;
                var body = new MessagePackReader(read.Result.Span);
                Invariant.That(OperationView.TryRead(ref body, out OperationView view), "an operation in the state can be read");
                return view;
            }),
        ]);

    /// <summary>
    /// Adds up the progress that each shard reports for a bulk operation. A null element means that the shard no longer has its
    /// part, which can expire once finished while other parts still run. Returns null only if a part is missing and no part is
    /// still running.
    /// </summary>
    internal static OperationView? Sum(IReadOnlyList<OperationView?> parts)
    {
        List<OperationView> known = [.. parts.OfType<OperationView>()];
        bool done = known.TrueForAll(part => part.Done);
        if (done && known.Count < parts.Count)
            return null;
        long skipped = known.Sum(part => part.Skipped);
        return new OperationView(done, known.Sum(part => part.Matched), known.Sum(part => part.Changed), skipped)
        {
            SkippedBy = SumReasons([.. known.SelectMany(static part => part.SkippedBy ?? [])], skipped),
        };
    }

    /// <summary>The reasons add up to <paramref name="skipped"/>, even after an upgrade during the operation.</summary>
    private static List<(SkipReason, long)>? SumReasons(List<(SkipReason Reason, long Jobs)> recorded, long skipped) =>
        recorded.Count == 0
            ? null
            :
            [
                .. recorded
                    .Append((Reason: SkipReason.Unknown, Jobs: skipped - recorded.Sum(static one => one.Jobs)))
                    .Where(static one => one.Jobs > 0)
                    .GroupBy(static one => one.Reason, static (reason, all) => (reason, all.Sum(static one => one.Jobs))),
            ];
}
