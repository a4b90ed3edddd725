using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Creates, deletes and controls schedules. A schedule is stored in the shard of its queue, so that firing it is atomic. Its name
/// does not identify that shard, so commands try each shard in turn and have no effect in the others. Thread-safe.
/// </summary>
public sealed class ScheduleService(Node node)
{
    private const int MaxReconcileRounds = 32;

    /// <summary>
    /// Returns null if the schedule's shard has a cluster version that supports it, which must hold before it is put: a leader of
    /// the previous release could not fire it. Otherwise returns the read that found an older version or failed.
    /// </summary>
    public Task<ReadOutcome?> FindUnsupportedAsync(Caller caller, ScheduleDefinition schedule)
    {
        schedule.Authorize(caller);
        ShardId home = QueueName.ShardOf(schedule.Queue, node.Shards.Count);
        return ShardVersions.FindOlderAsync(node, [home], schedule.MinClusterVersion);
    }

    /// <summary>
    /// Creates or replaces a schedule. If its new queue is in another shard, the call returns when the schedule has arrived
    /// there.
    /// </summary>
    public Task<ShardOutcomes> PutAsync(Caller caller, ScheduleDefinition schedule)
    {
        (byte[] name, byte[] queue, byte[] command) = (schedule.Name, schedule.Queue, schedule.Body.ToArray());
        schedule.Authorize(caller);
        return new SharedName(node, name).ChangeAsync(
            claim => PutClaimedAsync(caller, claim, queue, name, command),
            () => PutUnclaimedAsync(caller, queue, name, command)
        );
    }

    public Task<ShardOutcomes> DeleteAsync(Caller caller, byte[] name)
    {
        caller.RequireName("schedule", name);
        return new SharedName(node, name).ChangeAsync(
            async claim =>
            {
                CommandOutcome[] outcomes = await DeleteAsync(caller, name, node.Shards, claim).ConfigureAwait(false);
                // After a deletion, it does not matter that the claim was superseded in a shard without the schedule.
                return new(
                    Array.Exists(outcomes, IsOk)
                        ? Array.FindAll(outcomes, static one => one.Code != ResultCode.WrongState)
                        : outcomes
                );
            },
            async () => new(await DeleteAsync(caller, name, node.Shards).ConfigureAwait(false))
        );
    }

    public async Task<ResourceOutcome> PauseAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(caller, CommandType.PauseSchedule, name, key).ConfigureAwait(false));

    public async Task<ResourceOutcome> ResumeAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(caller, CommandType.ResumeSchedule, name, key).ConfigureAwait(false));

    /// <summary>Enqueues the schedule's job immediately.</summary>
    public async Task<EnqueueOutcome> RunAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(caller, CommandType.RunSchedule, name, key).ConfigureAwait(false), IsSingle: true);

    /// <summary>Reads each shard's first schedules after a name, for one page of a listing.</summary>
    public Task<ReadOutcome[]> ListAsync(Caller caller, ReadConsistency consistency, byte[] after, int limit) =>
        NamedRows.ReadAsync(
            node,
            consistency,
            after,
            limit,
            caller.IsRestricted ? row => caller.MayUse(QueueOf(row)) : null,
            static (store, name, rows, maxBytes, into) => store.WriteSchedules(name, rows, maxBytes, into)
        );

    public async Task<ReadOutcome[]> ReadAsync(Caller caller, byte[] name, ReadConsistency consistency)
    {
        (ReadOutcome[] reads, bool isDefinite) = await new SharedName(node, name)
            .FindAsync(
                () => ReadAsync(name, node.Shards, consistency),
                all =>
                    consistency != ReadConsistency.Stale
                    && Array.TrueForAll(all, static read => read is { Decided: true, Found: false })
            )
            .ConfigureAwait(false);
        RequireQueues(caller, reads);
        return isDefinite ? reads : [reads[0] with { Decided = false }];
    }

    /// <summary>Sends the put to the shard that has the schedule, which moves it if necessary, or else to its queue's.</summary>
    private async Task<ShardOutcomes> PutClaimedAsync(Caller caller, NameClaim claim, byte[] queue, byte[] name, byte[] command)
    {
        ShardId home = QueueName.ShardOf(queue, node.Shards.Count);
        ReadOutcome[] copies = await ReadAsync(name, node.Shards, ReadConsistency.Stale).ConfigureAwait(false);
        if (Array.Exists(copies, static read => !read.Decided))
            return new([CommandOutcome.NotApplied(home, NotAppliedReason.CannotRespond)]);
        RequireQueues(caller, copies);
        ShardId[] holders = [.. node.Shards.Where((_, i) => copies[i].Found)];
        ShardId holder = holders.Length == 0 || holders.Contains(home) ? home : holders[0];
        if (holder != home && await CheckRoomAsync(caller, home, queue, command.Length).ConfigureAwait(false) is { } refused)
            return new([refused]);

        // Concurrent requests in cluster version 1 may have left further copies.
        CommandOutcome[] deleted = await DeleteAsync(caller, name, holders.Except([holder]), claim).ConfigureAwait(false);
        if (!Array.TrueForAll(deleted, IsOkOrNotFound))
            return new(deleted);
        CommandOutcome put = await node.SubmitOwnedAsync(
                holder,
                CommandType.PutSchedule,
                caller.AddTo(node.WithRemoteUsage(holder, CommandEnvelope.WithClaim(command, claim), queue))
            )
            .ConfigureAwait(false);
        if (holder == home || !IsOk(put))
            return new([put]);
        bool hasArrived = await new SharedName(node, name).TryAwaitDeliveryAsync(holder).ConfigureAwait(false);
        return ShardOutcomes.OfPassedOn(
            put,
            hasArrived,
            await ReadAsync(name, [home], ReadConsistency.Linearizable).ConfigureAwait(false)
        );
    }

    /// <summary>Returns the outcome of a put for which a shard has no room, or null if it has room.</summary>
    private async Task<CommandOutcome?> CheckRoomAsync(Caller caller, ShardId shard, byte[] queue, int bytes)
    {
        ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Stale, (queue, caller), static (store, wanted, into) =>
            {
                into.Write([(byte)store.CheckRoomForSchedule(wanted.queue, wanted.caller.Queues)]);
                return true;
            })
            .ConfigureAwait(false);
        if (!read.Decided)
            return CommandOutcome.NotApplied(shard, NotAppliedReason.CannotRespond);
        var code = (ResultCode)read.Result.Span[0];
        if (code == ResultCode.Ok)
            code = node.CheckQuotas(bytes, queue);
        return code == ResultCode.Ok ? null : CommandOutcome.Applied(shard, read.Index, code, default);
    }

    /// <summary>
    /// Puts a schedule without a claim. With several shards, a schedule that moves is deleted in the old shard first, so that it
    /// does not fire in both, and stays paused if it was. Concurrent calls that all succeed leave exactly one schedule.
    /// </summary>
    private async Task<ShardOutcomes> PutUnclaimedAsync(Caller caller, byte[] queue, byte[] name, byte[] command)
    {
        ShardId home = QueueName.ShardOf(queue, node.Shards.Count);
        ShardId[] others = [.. node.Shards.Where(shard => shard != home)];
        ReadOutcome[] previous = await ReadAsync(name, others, ReadConsistency.Linearizable).ConfigureAwait(false);
        int unread = Array.FindIndex(previous, static read => !read.Decided);
        if (unread >= 0)
            return new ShardOutcomes([CommandOutcome.NotApplied(others[unread], NotAppliedReason.NoLeader)]);
        RequireQueues(caller, previous);
        if (
            Array.Exists(previous, static read => read.Found)
            && await CheckRoomAsync(caller, home, queue, command.Length).ConfigureAwait(false) is { } refused
        )
            return new([refused]);
        CommandOutcome[] deleted = await DeleteAsync(caller, name, others).ConfigureAwait(false);
        if (!Array.TrueForAll(deleted, IsOkOrNotFound))
            return new ShardOutcomes(deleted);
        bool isPaused = Array.Exists(previous, IsPaused);
        CommandOutcome put = await PutInShardAsync(caller, home, name, command, isPaused).ConfigureAwait(false);
        if (
            IsOk(put)
            && others.Length > 0
            && !await TryReconcileAsync(caller, home, name, command, isPaused).ConfigureAwait(false)
        )
            put = CommandOutcome.Unknown(home);
        return new ShardOutcomes([put, .. deleted]);
    }

    private static void RequireQueues(Caller caller, ReadOutcome[] schedules)
    {
        if (Array.Exists(schedules, read => read.Found && !caller.MayUse(QueueOf(read.Result.Span))))
            throw caller.Outside("The schedule with this name");
    }

    private static ReadOnlySpan<byte> QueueOf(ReadOnlySpan<byte> schedule)
    {
        var reader = new MessagePackReader(schedule);
        bool isRead = ScheduleView.TryRead(ref reader, out ScheduleView view);
        Invariant.That(
            ScheduleDefinition.TryReadQueue(view.Spec, out ReadOnlySpan<byte> queue) && isRead,
            "a schedule can be read"
        );
        return queue;
    }

    private async Task<CommandOutcome> ControlAsync(Caller caller, CommandType type, byte[] name, IdempotencyKey? key)
    {
        caller.RequireName("schedule", name);
        byte[] command = Body(name, key);
        (CommandOutcome outcome, bool isDefinite) = await new SharedName(node, name)
            .FindAsync(
                () => TryEachShardAsync(caller, type, command),
                static one => one is { Kind: OutcomeKind.Applied, Code: ResultCode.ScheduleNotFound }
            )
            .ConfigureAwait(false);
        return isDefinite ? outcome : CommandOutcome.NotApplied(outcome.Shard, NotAppliedReason.NoLeader);
    }

    private async Task<CommandOutcome> TryEachShardAsync(Caller caller, CommandType type, byte[] command)
    {
        CommandOutcome outcome = default;
        foreach (ShardId shard in node.Shards)
        {
            outcome = await node.SubmitAsync(caller, shard, type, command).ConfigureAwait(false);
            if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.ScheduleNotFound })
                break;
        }

        return outcome;
    }

    private async Task<CommandOutcome> PutInShardAsync(Caller caller, ShardId home, byte[] name, byte[] command, bool isPaused)
    {
        CommandOutcome put = await node.SubmitOwnedAsync(home, CommandType.PutSchedule, caller.AddTo(command))
            .ConfigureAwait(false);
        if (!IsOk(put) || !isPaused)
            return put;
        CommandOutcome paused = await node.SubmitOwnedAsync(home, CommandType.PauseSchedule, caller.AddTo(Body(name, null)))
            .ConfigureAwait(false);
        // A concurrent request may have deleted the schedule since the put.
        return paused is { Kind: OutcomeKind.Applied, Code: ResultCode.ScheduleNotFound } ? put : paused;
    }

    /// <summary>
    /// Reads all shards until exactly one has the schedule, because concurrent requests can create it in different shards. All
    /// requests keep the copy in the lowest shard, and put their own again if no copy is left. Returns false if a shard does not
    /// respond or the requests keep interfering.
    /// </summary>
    /// <remarks>
    /// The reads are not atomic, and a delete can be based on an outdated read. Every write is followed by another read, however,
    /// so the request that writes last reads the final state and succeeds only if that state has exactly one copy.
    /// </remarks>
    private async Task<bool> TryReconcileAsync(Caller caller, ShardId home, byte[] name, byte[] command, bool isPaused)
    {
        for (int round = 0; round < MaxReconcileRounds; round++)
        {
            ReadOutcome[] reads = await ReadAsync(name, node.Shards, ReadConsistency.Linearizable).ConfigureAwait(false);
            if (Array.Exists(reads, static read => !read.Decided))
                return false;
            ShardId[] holders = [.. node.Shards.Where((_, i) => reads[i].Found)];
            if (holders.Length == 1)
                return true;
            CommandOutcome[] writes =
                holders.Length == 0
                    ? [await PutInShardAsync(caller, home, name, command, isPaused).ConfigureAwait(false)]
                    : await DeleteAsync(caller, name, holders.Skip(1)).ConfigureAwait(false);
            if (!Array.TrueForAll(writes, IsOkOrNotFound))
                return false;
        }

        return false;
    }

    private static bool IsOk(CommandOutcome outcome) => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };

    private static bool IsOkOrNotFound(CommandOutcome outcome) =>
        outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok or ResultCode.ScheduleNotFound };

    private static bool IsPaused(ReadOutcome read)
    {
        var reader = new MessagePackReader(read.Result.Span);
        return read.Found && ScheduleView.TryRead(ref reader, out ScheduleView view) && view.Paused;
    }

    private Task<ReadOutcome[]> ReadAsync(byte[] name, IEnumerable<ShardId> shards, ReadConsistency consistency) =>
        Task.WhenAll(
            shards.Select(shard =>
                node.ReadAsync(shard, consistency, name, static (store, wanted, into) =>
                        store.TryWriteSchedule(wanted, new MessagePackWriter(into))
                    )
                    .AsTask()
            )
        );

    private Task<CommandOutcome[]> DeleteAsync(Caller caller, byte[] name, IEnumerable<ShardId> shards, NameClaim claim = default)
    {
        ReadOnlyMemory<byte> command = caller.AddTo(CommandEnvelope.WithClaim(Body(name, null), claim));
        return Task.WhenAll(shards.Select(shard => node.SubmitOwnedAsync(shard, CommandType.DeleteSchedule, command).AsTask()));
    }

    private static byte[] Body(byte[] name, IdempotencyKey? key)
    {
        using var body = new PooledBuffer();
        ScheduleCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(key), name);
        return body.WrittenSpan.ToArray();
    }
}
