using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Encodes the commands of long jobs from the reference model's inputs.</summary>
public static class ItemBodies
{
    /// <summary>Encodes an extend, ack, nack, release or reschedule.</summary>
    public static byte[] Of(CommandType type, IReadOnlyList<ModelItem> items, (int Key, int Body)? idempotency = null) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, Bodies.Envelope(idempotency), items.Count);
                foreach (ModelItem item in items)
                {
                    if (type == CommandType.Extend)
                        Extend(item).Write(writer);
                    else if (type == CommandType.Ack)
                        Ack(item).Write(writer);
                    else if (type == CommandType.Reschedule)
                        Reschedule(item).Write(writer);
                    else if (type == CommandType.Nack)
                        Nack(item).Write(writer);
                    else
                        Release(item).Write(writer);
                }
            }
        );

    public static byte[] Complete(
        JobId id,
        string? result = null,
        string? error = null,
        (int Key, int Body)? idempotency = null,
        string? completedBy = null
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                new CompleteCommand
                {
                    Envelope = Bodies.Envelope(idempotency),
                    Slot = id.Slot,
                    Sequence = id.Sequence,
                    Result = Utf8(result),
                    Error = Utf8(error),
                    CompletedBy = Utf8(completedBy),
                }.Write(writer)
        );

    /// <summary>Encodes the follow-up jobs that another shard sends.</summary>
    public static byte[] FollowUps(IReadOnlyList<ModelFollowUp> followUps, bool areCancelled = false) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                default(CommandEnvelope).WriteStart(writer, 2);
                RecordWriter record = writer.WriteRecordHeader(1);
                writer.WriteRaw(ModelFollowUp.Encode(followUps));
                record.BeginOptional(isPresent: false);
                if (record.BeginOptional(areCancelled))
                    writer.WriteBool(true);
            }
        );

    private static ExtendItem Extend(ModelItem item) =>
        new()
        {
            Lease = LeaseReference.Of(item.Token),
            LeaseMs = item.LeaseMs,
            Progress = Utf8(item.Text),
            ProgressSequence = item.ProgressSequence,
            Patch = ModelPatch.Encode(item.Patch),
            Logs = ModelLog.Encode(item.Logs),
            Resume = ModelResume.Encode(item.Resume),
        };

    private static AckItem Ack(ModelItem item) =>
        new()
        {
            Lease = LeaseReference.Of(item.Token),
            Result = Utf8(item.Text),
            UnlessCancelled = item.UnlessCancelled,
            FollowUps = ModelFollowUp.Encode(item.FollowUps),
            Logs = ModelLog.Encode(item.Logs),
        };

    private static RescheduleItem Reschedule(ModelItem item) =>
        new()
        {
            Lease = LeaseReference.Of(item.Token),
            DelayMs = item.DelayMs,
            RunAtMs = item.RunAtMs,
            PayloadKind = item.PayloadKind,
            Payload = Utf8(item.Payload),
            ContentType = Utf8(item.ContentType),
            Priority = item.Priority,
            FollowUps = ModelFollowUp.Encode(item.FollowUps),
            Logs = ModelLog.Encode(item.Logs),
            FirstUnread = item.FirstUnread?.Select(first => first.Encoded()).ToList(),
        };

    private static NackItem Nack(ModelItem item) =>
        new()
        {
            Lease = LeaseReference.Of(item.Token),
            Error = Utf8(item.Text),
            DelayMs = item.DelayMs,
            Dead = item.Dead,
            ThenOnlyIfDead = item.ThenOnlyIfDead,
            FollowUps = ModelFollowUp.Encode(item.FollowUps),
            Logs = ModelLog.Encode(item.Logs),
            AllowsAck = item.AllowsAck,
            Patch = ModelPatch.Encode(item.Patch),
            Resume = ModelResume.Encode(item.Resume),
        };

    private static ReleaseItem Release(ModelItem item) =>
        new()
        {
            Lease = LeaseReference.Of(item.Token),
            DelayMs = item.DelayMs,
            Reason = Utf8(item.Text),
            Started = item.Started,
            AwaitMessage = item.AwaitMessage?.Encoded(),
            Patch = ModelPatch.Encode(item.Patch),
            Resume = ModelResume.Encode(item.Resume),
            FollowUps = ModelFollowUp.Encode(item.FollowUps),
            DependsOn = PlainJob.EncodeDependencies(item.DependsOn, item.RunsAfterFailure),
        };

    private static byte[] Utf8(string? text) => Encoding.UTF8.GetBytes(text ?? "");
}
