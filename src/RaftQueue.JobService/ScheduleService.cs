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
    /// <summary>
    /// Creates or replaces a schedule. A schedule that moves to a queue in another shard is deleted in the old shard first, so
    /// that it never fires in both, and stays paused if it was.
    /// </summary>
    /// <param name="name">A valid name.</param>
    /// <param name="queue">The queue that receives its jobs.</param>
    /// <param name="command">An encoded <see cref="PutScheduleCommand"/>.</param>
    public async Task<ShardOutcomes> PutAsync(byte[] name, byte[] queue, byte[] command)
    {
        ShardId home = QueueName.ShardOf(queue, node.Shards.Count);
        ShardId[] others = [.. node.Shards.Where(shard => shard != home)];
        ReadOutcome[] previous = await ReadAsync(name, others, ReadConsistency.Linearizable).ConfigureAwait(false);
        int unread = Array.FindIndex(previous, static read => !read.Decided);
        if (unread >= 0)
            return new ShardOutcomes([CommandOutcome.NotApplied(others[unread], NotAppliedReason.NoLeader)]);
        CommandOutcome[] deleted = await DeleteAsync(name, others).ConfigureAwait(false);
        if (Array.Exists(deleted, static outcome => outcome.Kind != OutcomeKind.Applied))
            return new ShardOutcomes(deleted);
        CommandOutcome put = await node.SubmitAsync(home, CommandType.PutSchedule, command).ConfigureAwait(false);
        if (put is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok } || !Array.Exists(previous, IsPaused))
            return new ShardOutcomes([put, .. deleted]);
        CommandOutcome paused = await node.SubmitAsync(home, CommandType.PauseSchedule, Body(name, null)).ConfigureAwait(false);
        return new ShardOutcomes([paused, .. deleted]);
    }

    public async Task<ShardOutcomes> DeleteAsync(byte[] name) => new(await DeleteAsync(name, node.Shards).ConfigureAwait(false));

    /// <summary>Pauses, resumes or runs a schedule.</summary>
    public async Task<CommandOutcome> ControlAsync(CommandType type, byte[] name, IdempotencyKey? key)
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

    public Task<ReadOutcome[]> ReadAsync(byte[] name, ReadConsistency consistency) => ReadAsync(name, node.Shards, consistency);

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
        ScheduleCommand.Write(new MessagePackWriter(body), key is null ? default : key.Envelope, name);
        return body.WrittenSpan.ToArray();
    }
}
