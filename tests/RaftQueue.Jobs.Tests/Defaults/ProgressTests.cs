using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>A job keeps its finished steps and its occurrence, and a decision about it is not undone.</summary>
public sealed class ProgressTests
{
    private const string Steps = """{"steps":{"refund":1}}""";

    [Theory]
    [InlineData(4, JobState.Cancelled)]
    [InlineData(5, JobState.Dead)]
    public void ASagaStaysOutOfTheDeadLetterQueue(byte version, JobState state)
    {
        using var q = new DefaultsShard(version);
        q.Set("deadLetterQueue", "letters");
        Assert.Equal(state, q[KillSaga(q)]!.State);
    }

    [Theory]
    [InlineData(4, """{"to":"b"}""", false, ResultCode.Ok, null)]
    [InlineData(4, """{ "to": "é" }""", false, ResultCode.Ok, null)]
    [InlineData(5, """{"to":"b"}""", false, ResultCode.HasResumeState, Steps)]
    [InlineData(5, """{"to":"é "}""", false, ResultCode.HasResumeState, Steps)]
    [InlineData(5, """{"to":"b"}""", true, ResultCode.Ok, null)]
    [InlineData(5, """{ "to": "é" }""", false, ResultCode.Ok, Steps)]
    [InlineData(5, "{\r\n\"to\":\"\\u00E9\"}", false, ResultCode.Ok, Steps)]
    public void APayloadChangeClearsStepsOnlyOnRequest(byte version, string payload, bool clears, ResultCode code, string? state)
    {
        using var q = new DefaultsShard(version);
        JobId saga = KillSaga(q);
        ChangedFields fields = clears ? ChangedFields.Payload | ChangedFields.ResumeState : ChangedFields.Payload;
        Assert.Equal(code, q.Try(CommandType.Change, Bodies.Change(saga, fields, new PlainJob { Payload = payload })));
        Assert.Equal(state, q[saga]!.ResumeState);
    }

    [Theory]
    [InlineData(4, true, true, JobState.Succeeded)]
    [InlineData(5, true, true, JobState.Cancelled)]
    [InlineData(5, true, false, JobState.Succeeded)]
    [InlineData(5, false, true, JobState.Succeeded)]
    public void AnAckCanYieldToACancellation(byte version, bool yields, bool isCancelled, JobState state)
    {
        using var q = new DefaultsShard(version);
        JobId id = q.Enqueue(new PlainJob());
        q.Enqueue(new PlainJob { Payload = "2", DependsOn = [Bodies.DependencyOn(id)] });
        LeaseToken lease = q.Lease();
        if (isCancelled)
            q.Cancel(id);
        byte[] ack = Command.Encode(
            (in writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, default, 1);
                new AckItem { Lease = LeaseReference.Of(lease), UnlessCancelled = yields }.Write(writer);
            }
        );
        Assert.Equal(q.Shard.Run(CommandType.Ack, ack).Split('\n')[1], q.Shard.Run(CommandType.Ack, ack).Split('\n')[1]);
        Assert.Equal((state, state == JobState.Succeeded ? "2" : ""), (q[id]!.State, q.Drain()));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void CopiesKeepTheirOccurrence(byte version, bool keeps)
    {
        using var q = new DefaultsShard(version);
        q.Set("deadLetterQueue", "letters");
        q.Run(CommandType.PutSchedule, Bodies.PutSchedule("billing", new PlainSchedule { Queue = "q", EveryMs = 60_000 }));
        q.Run(CommandType.RunSchedule, Bodies.Schedule("billing"));
        long? occurrence = q[q.Kill(q.Lease())]!.ScheduledFor;
        q.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "letters" }, to: "q"));
        JobDetails copy = q[q.Lease().Job]!;
        Assert.NotNull(occurrence);
        Assert.Equal(keeps ? ("billing", occurrence) : default, (copy.Schedule, copy.ScheduledFor));
    }

    [Theory]
    [InlineData(4, ResultCode.Ok)]
    [InlineData(5, ResultCode.QueueNotFound)]
    public void AProducerThatCannotCreateItsQueueKeepsIt(byte version, ResultCode withoutQueue)
    {
        using var q = new DefaultsShard(version);
        byte[] send = Command.Encode(
            (in writer) =>
            {
                MessagePack.RecordWriter record = EnqueueCommand.WriteStart(writer, default, "q"u8, single: false, jobCount: 1);
                new PlainJob().Write(writer);
                EnqueueCommand.WriteEnd(writer, record, requiresQueue: true);
            }
        );
        Assert.Equal(withoutQueue, q.Try(CommandType.Enqueue, send));
        q.Enqueue(new PlainJob());
        q.Run(CommandType.Enqueue, send);
        q.Drain();
        q.Wait(days: 1);
        q.Run(CommandType.Enqueue, send);
        q.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        Assert.Equal(withoutQueue, q.Try(CommandType.Enqueue, send));
    }

    private static JobId KillSaga(DefaultsShard q)
    {
        q.Enqueue(new PlainJob { Payload = """{"to":"é"}""" });
        q.Run(CommandType.Release, MessageAndTreeBodies.StoreState(q.Lease(), Steps));
        return q.Kill(q.Lease());
    }
}
