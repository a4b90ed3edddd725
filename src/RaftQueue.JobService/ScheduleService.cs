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
    /// Creates or replaces a schedule. A schedule that moves to a queue in another shard is deleted in the old shard first, so
    /// that it does not fire in both, and stays paused if it was. Concurrent calls that all succeed leave exactly one schedule.
    /// </summary>
    public async Task<ShardOutcomes> PutAsync(Caller caller, ScheduleDefinition schedule)
    {
        (byte[] name, byte[] queue, byte[] command) = (schedule.Name, schedule.Queue, schedule.Body.ToArray());
        ShardId home = QueueName.ShardOf(queue, node.Shards.Count);
        ShardId[] others = [.. node.Shards.Where(shard => shard != home)];
        ReadOutcome[] previous = await ReadAsync(name, others, ReadConsistency.Linearizable).ConfigureAwait(false);
        int unread = Array.FindIndex(previous, static read => !read.Decided);
        if (unread >= 0)
            return new ShardOutcomes([CommandOutcome.NotApplied(others[unread], NotAppliedReason.NoLeader)]);
        CommandOutcome[] deleted = await DeleteAsync(name, others).ConfigureAwait(false);
        if (Array.Exists(deleted, static outcome => outcome.Kind != OutcomeKind.Applied))
            return new ShardOutcomes(deleted);
        bool isPaused = Array.Exists(previous, IsPaused);
        CommandOutcome put = await PutInShardAsync(home, name, command, isPaused).ConfigureAwait(false);
        if (IsOk(put) && others.Length > 0 && !await TryReconcileAsync(home, name, command, isPaused).ConfigureAwait(false))
            put = CommandOutcome.Unknown(home);
        return new ShardOutcomes([put, .. deleted]);
    }

    public async Task<ShardOutcomes> DeleteAsync(Caller caller, byte[] name) =>
        new(await DeleteAsync(name, node.Shards).ConfigureAwait(false));

    public async Task<ResourceOutcome> PauseAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(CommandType.PauseSchedule, name, key).ConfigureAwait(false));

    public async Task<ResourceOutcome> ResumeAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(CommandType.ResumeSchedule, name, key).ConfigureAwait(false));

    /// <summary>Enqueues the schedule's job immediately.</summary>
    public async Task<EnqueueOutcome> RunAsync(Caller caller, byte[] name, IdempotencyKey? key) =>
        new(await ControlAsync(CommandType.RunSchedule, name, key).ConfigureAwait(false), IsSingle: true);

    /// <summary>Reads each shard's first schedules after a name, for one page of a listing.</summary>
    public Task<ReadOutcome[]> ListAsync(Caller caller, ReadConsistency consistency, byte[] after, int limit) =>
        NamedRows.ReadAsync(node, consistency, after, limit, static (store, name, rows, maxBytes, into) =>
            store.WriteSchedules(name, rows, maxBytes, into)
        );

    public Task<ReadOutcome[]> ReadAsync(Caller caller, byte[] name, ReadConsistency consistency) =>
        ReadAsync(name, node.Shards, consistency);

    private async Task<CommandOutcome> ControlAsync(CommandType type, byte[] name, IdempotencyKey? key)
    {
        byte[] command = Body(name, key);
        CommandOutcome outcome = default;
        foreach (ShardId shard in node.Shards)
        {
            outcome = await node.SubmitAsync(shard, type, command).ConfigureAwait(false);
            if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.ScheduleNotFound })
                break;
        }

        return outcome;
    }

    private async Task<CommandOutcome> PutInShardAsync(ShardId home, byte[] name, byte[] command, bool isPaused)
    {
        CommandOutcome put = await node.SubmitAsync(home, CommandType.PutSchedule, command).ConfigureAwait(false);
        if (!IsOk(put) || !isPaused)
            return put;
        CommandOutcome paused = await node.SubmitAsync(home, CommandType.PauseSchedule, Body(name, null)).ConfigureAwait(false);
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
    private async Task<bool> TryReconcileAsync(ShardId home, byte[] name, byte[] command, bool isPaused)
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
                    ? [await PutInShardAsync(home, name, command, isPaused).ConfigureAwait(false)]
                    : await DeleteAsync(name, holders.Skip(1)).ConfigureAwait(false);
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

    private Task<CommandOutcome[]> DeleteAsync(byte[] name, IEnumerable<ShardId> shards)
    {
        byte[] command = Body(name, null);
        return Task.WhenAll(shards.Select(shard => node.SubmitAsync(shard, CommandType.DeleteSchedule, command).AsTask()));
    }

    private static byte[] Body(byte[] name, IdempotencyKey? key)
    {
        using var body = new PooledBuffer();
        ScheduleCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(key), name);
        return body.WrittenSpan.ToArray();
    }
}
