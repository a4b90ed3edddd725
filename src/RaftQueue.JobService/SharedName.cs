using System.Runtime.InteropServices;
using System.Security.Cryptography;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Makes the requests for a schedule or a limit take effect one at a time, although its name is shared by all shards. See
/// docs/decisions/0027-names-are-claimed.md.
/// </summary>
internal sealed class SharedName(Node node, byte[] name)
{
    private const int MaxAttempts = 80;
    private const int MaxPauseMs = 200;

    private readonly int _bucket = NameClaim.BucketOf(name);

    /// <summary>Runs a change under a claim, and repeats it while concurrent requests supersede the claim.</summary>
    /// <param name="change">
    /// Submits commands with the claim. This node's state includes all earlier changes to the name when it is called.
    /// </param>
    /// <param name="changeUnclaimed">Makes the change in a cluster that has one shard.</param>
    public async Task<ShardOutcomes> ChangeAsync(
        Func<NameClaim, Task<ShardOutcomes>> change,
        Func<Task<ShardOutcomes>> changeUnclaimed
    )
    {
        if (node.Shards.Count == 1)
            return await changeUnclaimed().ConfigureAwait(false);
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            await PauseAsync(attempt).ConfigureAwait(false);
            if (await ReadAsync(node.Shards).ConfigureAwait(false) is not { } known)
                return NotApplied(NotAppliedReason.CannotRespond);

            // The random step makes it unlikely that two requests have the same ballot, in which case both could fail.
            var claim = NameClaim.Of(_bucket, known.Max(status => status.Ballot) + RandomNumberGenerator.GetInt32(1, 256));
            CommandOutcome claimed = (await ClaimAsync(claim).ConfigureAwait(false)).Overall;
            if (claimed.Kind != OutcomeKind.Applied)
                return NotApplied(claimed.Kind == OutcomeKind.NotApplied ? claimed.Reason : NotAppliedReason.NoLeader);
            if (claimed.Code != ResultCode.Ok)
                continue;
            ShardOutcomes outcomes = await change(claim).ConfigureAwait(false);
            if (outcomes.Overall.Code != ResultCode.WrongState)
                return outcomes;
        }

        return NotApplied(NotAppliedReason.Overloaded);
    }

    /// <summary>Waits until the change that a shard has just applied has reached the other shards.</summary>
    public async Task<bool> TryAwaitDeliveryAsync(ShardId sender)
    {
        long? sent = null;
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            await PauseAsync(attempt).ConfigureAwait(false);
            if (await ReadAsync([sender]).ConfigureAwait(false) is not [var status])
                return false;

            // A later message implies a later claim, which was accepted only after the delivery.
            if (!status.IsSending || status.LastMessage != (sent ??= status.LastMessage))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Runs a search of all shards, and repeats it if it found nothing while a schedule may have been between two shards. The
    /// result is not definite if that was still the case at the last attempt.
    /// </summary>
    public async Task<(T Result, bool IsDefinite)> FindAsync<T>(Func<Task<T>> search, Predicate<T> isAbsent)
    {
        if (node.Shards.Count == 1)
            return (await search().ConfigureAwait(false), true);
        NameStatus[]? before = await ReadAsync(node.Shards).ConfigureAwait(false);
        for (int attempt = 1; ; attempt++)
        {
            T result = await search().ConfigureAwait(false);
            if (!isAbsent(result))
                return (result, true);

            // The search has brought this node's state of every shard up to date.
            NameStatus[]? after = await ReadAsync(node.Shards).ConfigureAwait(false);
            bool isDefinite =
                before is not null
                && after is not null
                && before.Zip(after).All(shard => !shard.First.IsSending && shard.First.LastMessage == shard.Second.LastMessage);
            if (isDefinite || attempt == MaxAttempts)
                return (result, isDefinite);
            before = after;
            await PauseAsync(attempt).ConfigureAwait(false);
        }
    }

    private static ShardOutcomes NotApplied(NotAppliedReason reason) => new([CommandOutcome.NotApplied(default, reason)]);

    /// <summary>Waits for a random time that grows with each attempt, so that competing requests fall out of step.</summary>
    private static Task PauseAsync(int attempt) =>
        attempt == 0
            ? Task.CompletedTask
            : Task.Delay(1 + RandomNumberGenerator.GetInt32(Math.Min(attempt * attempt, MaxPauseMs)));

    private async Task<ShardOutcomes> ClaimAsync(NameClaim claim)
    {
        using var body = new PooledBuffer(32);
        ClaimNameCommand.Write(new MessagePackWriter(body), claim);
        byte[] command = body.WrittenSpan.ToArray();
        return new(
            await Task.WhenAll(node.Shards.Select(shard => node.SubmitOwnedAsync(shard, CommandType.ClaimName, command).AsTask()))
                .ConfigureAwait(false)
        );
    }

    /// <summary>Returns the name's status in this node's state of each shard, or null if a read fails.</summary>
    private async Task<NameStatus[]?> ReadAsync(IEnumerable<ShardId> shards)
    {
        ReadOutcome[] reads = await Task.WhenAll(
                shards.Select(shard =>
                    node.ReadAsync(shard, ReadConsistency.Stale, _bucket, static (store, bucket, into) =>
                        {
                            into.Write(MemoryMarshal.AsBytes<NameStatus>([store.NameStatusOf(bucket)]));
                            return true;
                        })
                        .AsTask()
                )
            )
            .ConfigureAwait(false);
        return Array.TrueForAll(reads, static read => read.Decided)
            ? Array.ConvertAll(reads, static read => MemoryMarshal.Read<NameStatus>(read.Result.Span))
            : null;
    }
}
