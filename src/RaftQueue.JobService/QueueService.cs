using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reads, configures, pauses, resumes and deletes queues. Thread-safe.</summary>
public sealed class QueueService(Node node)
{
    private static ReadOnlySpan<byte> EmptyMap => [0x80];

    /// <summary>Returns the rules of a queue's shard, as far as this node has applied its log.</summary>
    public VersionGates GatesOf(byte[] queue) => new(node.ClusterVersionOf(QueueName.ShardOf(queue, node.Shards.Count)));

    /// <summary>Reads a queue's settings and counts as an encoded <see cref="QueueView"/>.</summary>
    public ValueTask<ReadOutcome> GetAsync(
        Caller caller,
        byte[] queue,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    ) =>
        node.ReadAsync(
            ShardOf(caller, queue),
            consistency,
            queue,
            static (store, name, into) => store.TryWriteQueue(name, new MessagePackWriter(into)),
            cancellationToken
        );

    /// <summary>Reads each shard's first queues after a name. <see cref="NamedRows.Merge"/> combines them into a page.</summary>
    public Task<ReadOutcome[]> ListAsync(Caller caller, ReadConsistency consistency, byte[] after, int limit) =>
        NamedRows.ReadAsync(
            node,
            consistency,
            after,
            limit,
            caller.IsRestricted ? row => caller.MayUse(NamedRows.NameOf(row)) : null,
            static (store, name, rows, maxBytes, into) => store.WriteQueues(name, rows, maxBytes, into)
        );

    /// <summary>Replaces or patches a queue's settings, and creates the queue and its new dead letter queue if needed.</summary>
    public async Task<ResourceOutcome> ConfigureAsync(Caller caller, QueueSettingsChange change)
    {
        ReadOnlyMemory<byte> body = change.Body;
        ShardId home = ShardOf(caller, change.Queue);
        // The state machine informs another shard only later, when it can no longer refuse the request. The dead letter queue is
        // therefore created first, unless that would leave it behind because the queue itself has no room.
        if (change.DeadLetterQueue is { } target && ShardOf(caller, target) != home)
        {
            ReadOutcome room = await node.ReadAsync(home, ReadConsistency.Linearizable, change.Queue, static (store, name, _) =>
                    store.HasRoomFor(name)
                )
                .ConfigureAwait(false);
            if (!room.Decided)
                return new(CommandOutcome.NotApplied(home, NotAppliedReason.NoLeader));
            if (node.CheckQuotas(bytes: 0, change.Queue, target) is not ResultCode.Ok and var exceeded)
                return new(CommandOutcome.Applied(home, room.Index, exceeded, default));
            if (room.Found && await CreateAsync(caller, target).ConfigureAwait(false) is { } failure)
                return new(failure);
        }

        body = node.WithRemoteUsage(home, body, change.Queue, change.DeadLetterQueue ?? change.Queue);
        return new(await node.SubmitAsync(caller, home, CommandType.PutQueue, body).ConfigureAwait(false));
    }

    /// <summary>Creates a queue unless it exists. Returns null on success, and otherwise the outcome.</summary>
    private async Task<CommandOutcome?> CreateAsync(Caller caller, byte[] queue)
    {
        using var body = new PooledBuffer(256);
        PutQueueCommand.Write(new MessagePackWriter(body), default, queue, replaceAll: false, EmptyMap);
        CommandOutcome outcome = await SubmitCreatingAsync(caller, CommandType.PutQueue, queue, body).ConfigureAwait(false);
        return outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok } ? null : outcome;
    }

    public Task<ResourceOutcome> PauseAsync(Caller caller, byte[] queue, IdempotencyKey? key) =>
        ControlAsync(caller, CommandType.Pause, queue, key);

    public Task<ResourceOutcome> ResumeAsync(Caller caller, byte[] queue, IdempotencyKey? key) =>
        ControlAsync(caller, CommandType.Resume, queue, key);

    /// <summary>Deletes a queue. A queue with unfinished jobs is deleted only if <paramref name="force"/> is true.</summary>
    public async Task<ResourceOutcome> DeleteAsync(Caller caller, byte[] queue, bool force)
    {
        using var body = new PooledBuffer(256);
        DeleteQueueCommand.Write(new MessagePackWriter(body), default, queue, force);
        return new(await node.SubmitAsync(caller, ShardOf(caller, queue), CommandType.DeleteQueue, body).ConfigureAwait(false));
    }

    private async Task<ResourceOutcome> ControlAsync(Caller caller, CommandType type, byte[] queue, IdempotencyKey? key)
    {
        using var body = new PooledBuffer(256);
        QueueCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(key), queue);
        return new(await SubmitCreatingAsync(caller, type, queue, body).ConfigureAwait(false));
    }

    /// <summary>Submits a command that may create its queue.</summary>
    private ValueTask<CommandOutcome> SubmitCreatingAsync(Caller caller, CommandType type, byte[] queue, PooledBuffer body)
    {
        ShardId shard = ShardOf(caller, queue);
        return node.SubmitAsync(caller, shard, type, node.WithRemoteUsage(shard, body.Detach(), queue));
    }

    /// <summary>Returns the shard of a queue, which the caller must be allowed to use.</summary>
    private ShardId ShardOf(Caller caller, byte[] queue)
    {
        caller.RequireQueue(queue);
        return QueueName.ShardOf(queue, node.Shards.Count);
    }
}
