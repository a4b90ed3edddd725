using System.Text;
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
public sealed partial class ScheduleService(Node node)
{
    /// <summary>
    /// Creates or replaces a schedule. If its new queue is in another shard, the call returns when the schedule has arrived
    /// there.
    /// </summary>
    public Task<ShardOutcomes> PutAsync(Caller caller, ScheduleDefinition schedule)
    {
        (ScheduleWrite write, byte[] queue, byte[] command) = (schedule.Write, schedule.Queue, schedule.Body.ToArray());
        caller.RequireEditing();
        schedule.Authorize(caller);
        return ChangeAsync(
            write,
            claim => PutClaimedAsync(caller, claim, queue, write.Name, command),
            async () =>
                new([await node.SubmitOwnedAsync(default, CommandType.PutSchedule, caller.AddTo(command)).ConfigureAwait(false)])
        );
    }

    public Task<ShardOutcomes> DeleteAsync(Caller caller, ScheduleWrite write)
    {
        caller.RequireName("schedule", write.Name);
        return ChangeAsync(
            write,
            async claim =>
            {
                CommandOutcome[] outcomes = await DeleteAsync(caller, write, claim).ConfigureAwait(false);
                // After a deletion, it does not matter that the claim was superseded in a shard without the schedule.
                return new(
                    Array.Exists(outcomes, IsOk)
                        ? Array.FindAll(outcomes, static one => one.Code != ResultCode.WrongState)
                        : outcomes
                );
            },
            async () => new(await DeleteAsync(caller, write, default).ConfigureAwait(false))
        );
    }

    public async Task<ResourceOutcome> PauseAsync(Caller caller, ScheduleWrite write) =>
        Authorize(caller, await ControlAsync(caller, CommandType.PauseSchedule, write).ConfigureAwait(false));

    public async Task<ResourceOutcome> ResumeAsync(Caller caller, ScheduleWrite write) =>
        Authorize(caller, await ControlAsync(caller, CommandType.ResumeSchedule, write).ConfigureAwait(false));

    /// <summary>Enqueues the schedule's job immediately.</summary>
    public async Task<EnqueueOutcome> RunAsync(Caller caller, ScheduleWrite write) =>
        new(await ControlAsync(caller, CommandType.RunSchedule, write).ConfigureAwait(false), IsSingle: true);

    /// <summary>Reads each shard's first schedules after a name, for one page of a listing.</summary>
    /// <param name="prefix">What their names begin with.</param>
    /// <param name="queue">Their queue, or empty for any.</param>
    public Task<ReadOutcome[]> ListAsync(
        Caller caller,
        ReadConsistency consistency,
        byte[] after,
        int limit,
        byte[] prefix,
        byte[] queue
    )
    {
        if (queue.Length > 0)
            caller.RequireQueue(queue);
        return NamedRows.ReadAsync(
            node,
            consistency,
            after,
            limit,
            caller.IsRestricted && queue.Length == 0 ? row => caller.MayUse(QueueOf(new(row))) : null,
            (store, name, rows, maxBytes, into) => store.WriteSchedules(name, rows, maxBytes, into, prefix, queue)
        );
    }

    /// <summary>Counts the schedules that a listing with this prefix would return, if all of the reads are decided.</summary>
    public async Task<(ReadOutcome[] Reads, int Count)> CountAsync(Caller caller, ReadConsistency consistency, byte[] prefix)
    {
        int[] counts = new int[node.Shards.Count];
        ReadOutcome[] reads = await Task.WhenAll(
                node.Shards.Select(shard => node.ReadAsync(shard, consistency, shard.Value, Count).AsTask())
            )
            .ConfigureAwait(false);
        return (reads, counts.Sum());

        bool Count(JobStore store, ushort shard, PooledBuffer unused)
        {
            counts[shard] = store.CountSchedules(prefix, caller.Queues);
            return true;
        }
    }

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

    /// <summary>Reads the schedule that a put would replace, for a caller who may send that put.</summary>
    public Task<ReadOutcome[]> ReadReplacedAsync(Caller caller, ScheduleDefinition schedule)
    {
        caller.RequireEditing();
        schedule.Authorize(caller);
        return ReadAsync(caller, schedule.Write.Name, ReadConsistency.Linearizable);
    }

    /// <summary>Returns whether a read has found a schedule with this expression, apart from blanks.</summary>
    public static bool HasCron(ReadOutcome read, string cron)
    {
        var reader = new MessagePackReader(read.Result.Span);
        return read.Found
            && ScheduleView.TryRead(ref reader, out ScheduleView view)
            && Cron.Split(Encoding.UTF8.GetString(view.Spec.Cron)).SequenceEqual(Cron.Split(cron), StringComparer.Ordinal);
    }

    /// <summary>Like <see cref="SharedName.ChangeAsync"/>, but a repeated request gets its first result.</summary>
    private Task<ShardOutcomes> ChangeAsync(
        ScheduleWrite write,
        Func<NameClaim, Task<ShardOutcomes>> change,
        Func<Task<ShardOutcomes>> changeUnclaimed
    ) =>
        new SharedName(node, write.Name).ChangeAsync(
            async claim =>
                await FindResultAsync(write.Key, ReadConsistency.Stale).ConfigureAwait(false) is { } stored
                    ? new([stored])
                    : await change(claim).ConfigureAwait(false),
            changeUnclaimed
        );

    /// <summary>
    /// Returns the outcome that an idempotency key determines, or null if no shard has the key. A key stays in the shard that
    /// applied its request, which the schedule may have left.
    /// </summary>
    private async Task<CommandOutcome?> FindResultAsync(IdempotencyKey? key, ReadConsistency consistency)
    {
        if (key is null)
            return null;
        ReadOutcome[] reads = await Task.WhenAll(
                node.Shards.Select(shard =>
                    node.ReadAsync(shard, consistency, key, static (store, wanted, into) =>
                            store.TryWriteStoredResult(wanted.Envelope, new MessagePackWriter(into))
                        )
                        .AsTask()
                )
            )
            .ConfigureAwait(false);
        foreach (ReadOutcome read in reads)
        {
            if (read.Found && CommandResultReader.TryRead(read.Result.Span, out CommandResultReader result))
                return CommandOutcome.Applied(read.Shard, read.Index, result.Code, read.Result);
        }

        return Array.TrueForAll(reads, static read => read.Decided)
            ? null
            : CommandOutcome.NotApplied(default, NotAppliedReason.NoLeader);
    }

    /// <summary>Sends the put to the shard that has the schedule, which moves it if necessary, or else to its queue's.</summary>
    private async Task<ShardOutcomes> PutClaimedAsync(Caller caller, NameClaim claim, byte[] queue, byte[] name, byte[] command)
    {
        ShardId home = QueueName.ShardOf(queue, node.Shards.Count);
        ReadOutcome[] copies = await ReadAsync(name, node.Shards, ReadConsistency.Stale).ConfigureAwait(false);
        if (Array.Exists(copies, static read => !read.Decided))
            return new([CommandOutcome.NotApplied(home, NotAppliedReason.CannotRespond)]);
        RequireQueues(caller, copies);
        ShardId holder = node.Shards.Where((_, i) => copies[i].Found).FirstOrDefault(home);
        if (holder != home && await CheckRoomAsync(caller, home, queue, command.Length).ConfigureAwait(false) is { } rejected)
            return new([rejected]);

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

    private static void RequireQueues(Caller caller, ReadOutcome[] schedules)
    {
        if (Array.Exists(schedules, read => read.Found && !caller.MayUse(QueueOf(new(read.Result.Span)))))
            throw caller.Outside("The schedule with this name");
    }

    /// <summary>A stored response may be that of another secret of the token, whose queues were different.</summary>
    private static ResourceOutcome Authorize(Caller caller, CommandOutcome outcome)
    {
        var result = new ResourceOutcome(outcome);
        return outcome.ReplayedIndex() is null || caller.MayUse(QueueOf(result.OpenView()))
            ? result
            : throw caller.Outside("The schedule with this name");
    }

    private static ReadOnlySpan<byte> QueueOf(MessagePackReader reader)
    {
        bool isRead = ScheduleView.TryRead(ref reader, out ScheduleView view);
        Invariant.That(
            ScheduleDefinition.TryReadQueue(view.Spec, out ReadOnlySpan<byte> queue) && isRead,
            "a schedule can be read"
        );
        return queue;
    }

    private async Task<CommandOutcome> ControlAsync(Caller caller, CommandType type, ScheduleWrite write)
    {
        caller.RequireName("schedule", write.Name);
        if (
            node.Shards.Count > 1
            && await FindResultAsync(write.Key, ReadConsistency.Linearizable).ConfigureAwait(false) is { } stored
        )
            return stored;
        byte[] command = Body(write);
        (CommandOutcome outcome, bool isDefinite) = await new SharedName(node, write.Name)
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

    private static bool IsOk(CommandOutcome outcome) => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };

    private Task<ReadOutcome[]> ReadAsync(byte[] name, IEnumerable<ShardId> shards, ReadConsistency consistency) =>
        Task.WhenAll(
            shards.Select(shard =>
                node.ReadAsync(shard, consistency, name, static (store, wanted, into) =>
                        store.TryWriteSchedule(wanted, new MessagePackWriter(into))
                    )
                    .AsTask()
            )
        );

    private Task<CommandOutcome[]> DeleteAsync(Caller caller, ScheduleWrite write, NameClaim claim)
    {
        ReadOnlyMemory<byte> command = caller.AddTo(CommandEnvelope.WithClaim(Body(write), claim));
        return Task.WhenAll(
            node.Shards.Select(shard => node.SubmitOwnedAsync(shard, CommandType.DeleteSchedule, command).AsTask())
        );
    }

    private static byte[] Body(ScheduleWrite write)
    {
        using var body = new PooledBuffer();
        ScheduleCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(write.Key), write.Name, write.Condition);
        return body.WrittenSpan.ToArray();
    }
}
