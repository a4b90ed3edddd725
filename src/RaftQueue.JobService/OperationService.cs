using RaftQueue.Jobs;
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
    /// <summary>
    /// Starts an operation in the queue's shard, or in all shards concurrently if <paramref name="queue"/> is empty. If only some
    /// shards started it, repeating the call with the same key starts the rest. The command buffer may be reused as soon as this
    /// method returns its task.
    /// </summary>
    public async Task<ShardOutcomes> BeginAsync(CommandType type, byte[] queue, ReadOnlyMemory<byte> command) =>
        new(
            await Task.WhenAll(node.ShardsOf(queue).Select(shard => node.SubmitAsync(shard, type, command.Span).AsTask()))
                .ConfigureAwait(false)
        );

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

    public Task<ReadOutcome[]> ReadAsync(OperationName name, ReadConsistency consistency) =>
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
        return new OperationView(
            done,
            known.Sum(part => part.Matched),
            known.Sum(part => part.Changed),
            known.Sum(part => part.Skipped)
        );
    }
}
