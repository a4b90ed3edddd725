using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// What this shard has for others: jobs that died and go on in a dead letter queue there, jobs that follow one that ended here, and word of jobs that others
/// wait for. The leader brings each
/// message there, and then says here what came of it (<see cref="CommandType.Delivered"/>). The other shard takes it under an idempotency key, so that a
/// repeat, by this leader or the next one, has no second effect. A dead job stays as it is until then: nobody can forget, retry or ack it.
/// </summary>
internal sealed class Outbox(ShardState state, CurrentJobs current, DeadLetters letters, MovedJobs moved) : JobStorePart(state)
{
    /// <summary>Nothing is sent before it is known how many shards there are.</summary>
    public bool HasMessages => _timers.NeverCount > 0 && _state.Settings.Shards > 0;

    /// <summary>Dead letters first, and what came first before others. To be gone through before the next entry.</summary>
    public IEnumerable<ShardMessage> Messages()
    {
        _pages.BeginStep();
        if (!HasMessages) yield break;
        ulong[] lastMoves = new ulong[_state.Settings.Shards];
        for (TreeEntry timer = default; _timers.TryNextNever(ref timer);)
            yield return Timers.KindOf(timer) == TimerKind.Message ? MessageOf(timer.Value, lastMoves) : LetterOf(timer.Value);
    }

    public ResultCode ApplyDelivered(ReadOnlySpan<byte> body)
    {
        if (!DeliveredCommand.TryRead(body, out DeliveredCommand delivered)) return ResultCode.InvalidCommand;
        var result = new MessagePackReader(delivered.Result);
        if (!JobReference.TryRead(ref result, out JobReference there)) return ResultCode.InvalidCommand;
        if (_state.Messages.TryTake(delivered.Slot, delivered.Sequence, out CommandType type, out byte[] content))
        {
            if (type == CommandType.MovedJob) NoteArrival(content, there);
            return ResultCode.Ok;
        }

        if (!current.TryTouch(delivered.Slot, delivered.Sequence, out JobRecord job, out QueueState queue) || !job.IsUnderWay) return ResultCode.JobNotFound;
        letters.HasArrived(queue, delivered.Slot, ref job, there);
        return ResultCode.Ok;
    }

    /// <summary>The job that was moved says as which one it goes on, if it is still remembered.</summary>
    private void NoteArrival(byte[] content, scoped in JobReference there)
    {
        var reader = new MessagePackReader(content);
        MovedJobCommand sent = default;
        Invariant.That(MovedJobCommand.TryReadContent(ref reader, ref sent), "a message that was sent can be read");
        moved.HasArrived(sent.Origin.Id.Slot, sent.Origin.Id.Sequence, there);
    }

    private ShardMessage LetterOf(long slot)
    {
        JobRecord job = _jobs.Load(slot);
        byte[] queue = _jobs.Rare(job).MovedTo.Queue.ToArray();
        using var body = new PooledBuffer();
        // Should the job be retried and die once more its version is another.
        letters.Write(new MessagePackWriter(body), KeyOf(job.Sequence, job.Version), queue, slot, job);
        return new ShardMessage(new JobId(job.Sequence, _state.Shard, slot), _state.ShardOf(queue), CommandType.DeadLetter, body.WrittenSpan.ToArray());
    }

    /// <summary>
    /// Messages are sent concurrently, and any of them can be lost or overtaken. To keep their order, each moved job names the
    /// undelivered one before it, whose number <paramref name="lastMoves"/> tracks for each target shard.
    /// </summary>
    private ShardMessage MessageOf(long slot, ulong[] lastMoves)
    {
        (ulong number, ShardId to, CommandType type, byte[] content) = _state.Messages.Read(slot);
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        KeyOf(number, version: 0).WriteStart(writer, type == CommandType.MovedJob ? MovedJobCommand.FieldCount : 2);
        writer.WriteRaw(content);
        if (type == CommandType.MovedJob)
        {
            if (lastMoves[to.Value] == 0) writer.WriteNil();
            else writer.WriteBinary(KeyOf(lastMoves[to.Value], version: 0).ScopedKey);
            lastMoves[to.Value] = number;
        }

        return new ShardMessage(new JobId(number, _state.Shard, slot), to, type, body.WrittenSpan.ToArray());
    }

    private CommandEnvelope KeyOf(ulong number, uint version) => Receipts.KeyOf(number, version, _state.Shard);
}
