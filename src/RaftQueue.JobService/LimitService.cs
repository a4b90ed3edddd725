using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Manages named limits. Every shard stores all limits and counts their usage separately. Thread-safe.</summary>
public sealed class LimitService(Node node)
{
    /// <summary>
    /// Sets a limit in every shard, or deletes it if <paramref name="limit"/> is null. A limit applies to all queues, so its name
    /// must match the caller's queue patterns.
    /// </summary>
    public Task<ShardOutcomes> PutAsync(Caller caller, byte[] name, Limit? limit, WriteCondition condition = default)
    {
        caller.RequireQueue(name);
        byte[] command;
        using (var body = new PooledBuffer())
        {
            PutLimitCommand.Write(new MessagePackWriter(body), default, name, limit, condition);
            command = body.WrittenSpan.ToArray();
        }

        return new SharedName(node, name).ChangeAsync(
            claim => PutClaimedAsync(caller, name, CommandEnvelope.WithClaim(command, claim)),
            async () => new([await node.SubmitOwnedAsync(default, CommandType.PutLimit, command).ConfigureAwait(false)])
        );
    }

    /// <summary>Reads each shard's first limits after a name, for one page of a listing.</summary>
    public Task<ReadOutcome[]> ListAsync(Caller caller, ReadConsistency consistency, byte[] after, int limit) =>
        NamedRows.ReadAsync(node, consistency, after, limit, isVisible: null, static (store, name, rows, maxBytes, into) =>
            store.WriteLimits(name, rows, maxBytes, into)
        );

    public Task<ReadOutcome[]> ReadAsync(Caller caller, byte[] name, ReadConsistency consistency) =>
        Task.WhenAll(
            node.Shards.Select(shard =>
                node.ReadAsync(shard, consistency, name, static (store, wanted, into) =>
                        store.TryWriteLimit(wanted, new MessagePackWriter(into))
                    )
                    .AsTask()
            )
        );

    /// <summary>
    /// Merges the <see cref="LimitView"/> lists that were read from all shards into a single read result with one view per limit,
    /// ordered by name.
    /// </summary>
    public static ReadOutcome[] Combine(ReadOutcome[] reads) =>
        [reads[0] with { Result = Sum(reads.Select(read => read.Result)) }];

    /// <summary>
    /// Returns a limit's settings and its running jobs across all shards, as an encoded <see cref="LimitView"/>. They are taken
    /// from the results of the command that set the limit, and from the reads of the shards to which it was passed on.
    /// </summary>
    public static byte[] ViewAfterPut(ShardOutcomes outcomes) =>
        Sum(
            outcomes
                .Decided.Where(static outcome => !outcome.Result.IsEmpty)
                .Select(static outcome =>
                {
                    MessagePackReader result = new ResourceOutcome(outcome).OpenView();
                    Invariant.That(result.TryReadRaw(out ReadOnlySpan<byte> view), "the result of setting a limit can be read");
                    return new ReadOnlyMemory<byte>(view.ToArray());
                })
                .Concat(outcomes.Arrivals.Select(static read => read.Result))
        );

    /// <summary>Changes the limit in the first shard, which passes the change on to the others, and waits for that.</summary>
    private async Task<ShardOutcomes> PutClaimedAsync(Caller caller, byte[] name, byte[] command)
    {
        ShardId first = node.Shards[0];
        CommandOutcome put = await node.SubmitAsync(caller, first, CommandType.PutLimit, command).ConfigureAwait(false);
        if (put is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
            return new([put]);
        bool hasArrived = await new SharedName(node, name).TryAwaitDeliveryAsync(first).ConfigureAwait(false);
        ReadOutcome[] after = await ReadAsync(caller, name, ReadConsistency.Linearizable).ConfigureAwait(false);
        return ShardOutcomes.OfPassedOn(put, hasArrived, Array.FindAll(after, read => read.Shard != first));
    }

    /// <summary>
    /// Merges the shards' views of each limit by summing their running jobs. The limit's settings are taken from the first shard
    /// that has it.
    /// </summary>
    private static byte[] Sum(IEnumerable<ReadOnlyMemory<byte>> viewsOfShards)
    {
        var limits = new SortedDictionary<string, (Limit Limit, long Running)>(StringComparer.Ordinal);
        foreach (ReadOnlyMemory<byte> views in viewsOfShards)
        {
            for (var reader = new MessagePackReader(views.Span); !reader.IsAtEnd; )
            {
                Invariant.That(LimitView.TryRead(ref reader, out LimitView view), "a limit can be read");
                string name = Encoding.UTF8.GetString(view.Name);
                (Limit limit, long running) = limits.GetValueOrDefault(name, (view.Limit, 0));
                limits[name] = (limit, running + view.Running);
            }
        }

        using var sum = new PooledBuffer();
        foreach ((string name, (Limit limit, long running)) in limits)
            LimitView.Write(new MessagePackWriter(sum), Encoding.UTF8.GetBytes(name), limit, running);
        return sum.WrittenSpan.ToArray();
    }
}
