using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The messages from this shard to other shards: dead letters, follow-up jobs, and status reports for dependencies. The leader
/// delivers each message and then records the result in this shard (<see cref="CommandType.Delivered"/>). The receiver
/// keeps a receipt for each message, so redelivery by this leader or the next has no effect. Until its dead letter is
/// delivered, a dead job does not expire and cannot be retried or acked.
/// </summary>
internal sealed class ShardMessages(
    ShardState state,
    CurrentJobs current,
    DeadLetters letters,
    MovedJobs moved,
    Subscriptions subscriptions
) : JobStorePart(state)
{
    // Every message starts with its envelope and the stored content, which is one record.
    private const int RequiredFields = 2;

    /// <summary>Whether there are messages to send. Nothing is sent until the number of shards is known.</summary>
    public bool HasMessages => _timers.MessageCount > 0 && _state.Settings.Shards > 0;

    /// <summary>
    /// Returns the undelivered messages to other shards, oldest first. Each names the previous one to the same shard, which lets
    /// the receiver discard the <see cref="Receipts"/> in between. Must be enumerated before the next log entry is applied.
    /// </summary>
    public IEnumerable<ShardMessage> Messages()
    {
        _pages.BeginStep();
        if (!HasMessages)
            yield break;
        ulong[] lastMessages = new ulong[_state.Settings.Shards];
        ulong[] lastMoves = new ulong[_state.Settings.Shards];
        for (TreeEntry timer = default; _timers.TryNextMessage(ref timer); )
            yield return MessageOf(timer.Value, lastMessages, lastMoves);
    }

    public ResultCode ApplyDelivered(ReadOnlySpan<byte> body)
    {
        if (!DeliveredCommand.TryRead(body, out DeliveredCommand delivered))
            return ResultCode.InvalidCommand;
        var result = new MessagePackReader(delivered.Result);
        ReadOnlySpan<byte> cancelled = default;
        bool isOfTree = _state.Gates.HasTrees && new MessagePackReader(delivered.Result).TryReadBinary(out cancelled);
        JobReference target = default;
        if (!isOfTree && !JobReference.TryRead(ref result, out target))
            return ResultCode.InvalidCommand;
        if (
            !_state.Messages.TryTake(delivered.Slot, delivered.Sequence, out ShardId to, out CommandType type, out byte[] content)
        )
            return ResultCode.JobNotFound;
        if (type == CommandType.MovedJob)
            RecordMove(content, target);
        if (type == CommandType.DeadLetter)
            RecordDeadLetter(content, target);
        if (type == CommandType.Await)
            subscriptions.CompleteDelivery(content);
        if (type == CommandType.CancelEvents)
            current.Trees.CompleteDelivery(to, content, cancelled);
        return ResultCode.Ok;
    }

    /// <summary>
    /// After a moved job has been delivered to another shard, records the new job's id in the original job, if the original is
    /// still retained.
    /// </summary>
    private void RecordMove(byte[] content, scoped in JobReference target)
    {
        var reader = new MessagePackReader(content);
        MovedJobCommand sent = default;
        Invariant.That(MovedJobCommand.TryReadContent(ref reader, ref sent), "a message that was sent can be read");
        moved.CompleteDelivery(sent.Origin.Id.Slot, sent.Origin.Id.Sequence, target);
    }

    /// <summary>
    /// Records in a dead job that its copy has arrived in the dead-letter queue as <c>target</c>. Does nothing if the dead job
    /// has been deleted.
    /// </summary>
    private void RecordDeadLetter(byte[] content, scoped in JobReference target)
    {
        DeadLetterCommand.ReadRoute(content, out _, out JobId origin);
        if (!current.TryTouch(origin.Slot, origin.Sequence, out JobRecord job, out QueueState queue))
            return;
        Invariant.That(job.IsMoveInFlight, "only a deletion changes a dead job whose dead letter is in the outbox");
        letters.CompleteDelivery(queue, origin.Slot, ref job, target);
    }

    /// <summary>
    /// Builds the message to another shard that is stored in <paramref name="slot"/>. Messages are sent concurrently and can be
    /// lost or reordered, so a message that moves a job identifies the previous undelivered move to the same shard, which lets
    /// the receiver preserve their order. <paramref name="lastMoves"/> holds the number of the latest such message for each
    /// target shard, and <paramref name="lastMessages"/> that of the latest message of any type.
    /// </summary>
    private ShardMessage MessageOf(long slot, ulong[] lastMessages, ulong[] lastMoves)
    {
        (ulong number, ShardId to, CommandType type, byte[] content) = _state.Messages.Read(slot);
        if (type == CommandType.DeadLetter)
        {
            // The target shard is computed only now, because the job may have died before the number of shards was known.
            DeadLetterCommand.ReadRoute(content, out ReadOnlySpan<byte> queue, out _);
            to = _state.ShardOf(queue);
        }
        else if (type == CommandType.NameQueue)
        {
            to = _state.ShardOf(NameQueueCommand.QueueOf(content));
        }

        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        CommandEnvelope envelope = Receipts.KeyOf(number, _state.Shard);
        envelope.PreviousMessage = lastMessages[to.Value];
        lastMessages[to.Value] = number;
        RecordWriter command = envelope.WriteStart(writer, RequiredFields);
        writer.WriteRaw(content);
        if (type == CommandType.MovedJob)
        {
            if (command.BeginOptional(lastMoves[to.Value] != 0))
                writer.WriteBinary(Receipts.KeyOf(lastMoves[to.Value], _state.Shard).ScopedKey);
            lastMoves[to.Value] = number;
        }

        return new ShardMessage(new JobId(number, _state.Shard, slot), to, type, body.WrittenSpan.ToArray());
    }
}
