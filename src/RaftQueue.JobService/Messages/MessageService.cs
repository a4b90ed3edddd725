using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Sends messages to jobs and reads them. It needs <see cref="VersionGates.MessagesVersion"/>. Thread-safe.</summary>
public sealed class MessageService(Node node, JobLists lists)
{
    public Task<MessageOutcome> SendAsync(Caller caller, JobId id, NewJobMessage message, IdempotencyKey? key) =>
        SubmitAsync(caller, id, queue: [], message, key);

    /// <summary>
    /// Sends a message to the holder of its unique key or, if the key is free, to the newest job with that key.
    /// </summary>
    public async Task<MessageOutcome> SendAsync(
        Caller caller,
        byte[] queue,
        NewJobMessage message,
        IdempotencyKey? key,
        CancellationToken aborted
    )
    {
        caller.RequireQueue(queue);
        if (JobFilter.MayBeDerivedKey(message.UniqueKey))
            caller.RequirePayloadSearch();
        ShardId shard = QueueName.ShardOf(queue, node.Shards.Count);
        MessageOutcome toHolder = await SubmitAsync(caller, new JobId(0, shard, 0), queue, message, key).ConfigureAwait(false);
        if (toHolder.Outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.JobNotFound })
            return toHolder;

        // Finding the former holders of a key can take a scan, which no command may do. This node has applied the first command,
        // so its state is current. The second command still prefers a job that has taken the key since.
        using var filter = new PooledBuffer();
        new JobFilter { Queue = queue, UniqueKey = message.UniqueKey }.Write(new MessagePackWriter(filter));
        var query = new JobQuery(filter.WrittenSpan.ToArray(), queue, JobParts.None);
        var newestFirst = new JobListCursor(JobPosition.End, NewestFirst: true);
        if (await lists.ReadAsync(caller, query, newestFirst, limit: 1, aborted).ConfigureAwait(false) is not { } page)
            return new(CommandOutcome.NotApplied(shard, NotAppliedReason.CannotRespond));
        var reader = new MessagePackReader(page.Parts.FirstOrDefault(part => !part.Jobs.IsEmpty).Jobs.Span);
        return JobView.TryRead(ref reader, out JobView newest)
            ? await SubmitAsync(caller, new JobId(newest.Sequence, shard, newest.Slot), queue, message, key).ConfigureAwait(false)
            : toHolder;
    }

    /// <summary>Reads a job's messages, with the permissions that apply to the results of its dependencies.</summary>
    /// <returns>The read and, if it has found the job, consecutive <see cref="MessageView"/> values.</returns>
    public async ValueTask<(ReadOutcome Read, ReadOnlyMemory<byte> Messages, bool ShowsPayloads)> ReadAsync(
        Caller caller,
        JobId id,
        MessagePosition from,
        ReadConsistency consistency
    )
    {
        ReadOutcome read = await node.ReadAsync(id.Shard, consistency, (id, from), static (store, wanted, into) =>
                store.TryWriteJob(wanted.id, withPayload: false, new MessagePackWriter(into))
                && store.TryWriteMessages(wanted.id, wanted.from, into)
            )
            .ConfigureAwait(false);
        if (!read.Found)
            return (read, default, false);
        bool showsPayloads = JobAccess.RequireDependencies(caller, read);
        var reader = new MessagePackReader(read.Result.Span);
        Invariant.That(JobView.TryRead(ref reader, out _), "a job in the state can be read");
        return (read, read.Result[reader.Position..], showsPayloads);
    }

    private async Task<MessageOutcome> SubmitAsync(
        Caller caller,
        JobId id,
        byte[] queue,
        NewJobMessage message,
        IdempotencyKey? key
    )
    {
        using var body = new PooledBuffer();
        new SendMessageCommand
        {
            Envelope = IdempotencyKey.EnvelopeOf(key),
            Slot = id.Slot,
            Sequence = id.Sequence,
            Name = message.Name,
            Payload = message.Payload,
            Key = message.Key,
            Queue = queue,
            UniqueKey = message.UniqueKey,
        }.Write(new MessagePackWriter(body));
        return new(await node.SubmitAsync(caller, id.Shard, CommandType.SendMessage, body).ConfigureAwait(false));
    }
}
