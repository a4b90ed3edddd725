using System.Security.Cryptography;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Simulation;

/// <summary>Encodes the commands that simulated clients send.</summary>
internal static class ClientCommands
{
    /// <summary>The size limit for the jobs in a lease response. With a limit of 0, one job is returned.</summary>
    public const long LeaseBytes = 8 << 20;

    public static byte[] Enqueue(Operation operation, IReadOnlyList<PlainJob> jobs) =>
        Encode(
            (in MessagePackWriter writer) =>
            {
                RecordWriter record = EnqueueCommand.WriteStart(
                    writer,
                    Envelope(operation),
                    Encoding.UTF8.GetBytes(operation.Queue),
                    jobs.Count == 1 && !operation.IsList,
                    jobs.Count
                );
                foreach (PlainJob job in jobs)
                    job.Write(writer);
                EnqueueCommand.WriteEnd(writer, record, requiresQueue: false, PlainJob.EncodeKeys(jobs));
            }
        );

    public static byte[] Lease(Operation operation, IReadOnlyList<string> queues, int maxJobs, long maxBytes = LeaseBytes) =>
        Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseCommand.WriteStart(
                    writer,
                    Envelope(operation),
                    queues.Count,
                    operation.Prefetch,
                    operation.OrderedBatchTypes,
                    operation.OrderedBatchSize
                );
                foreach (string queue in queues)
                    writer.WriteString(Encoding.UTF8.GetBytes(queue));
                LeaseCommand.WriteEnd(
                    writer,
                    maxJobs,
                    operation.DelayMs,
                    Encoding.UTF8.GetBytes(operation.Worker),
                    operation.PullAheadMs,
                    maxBytes,
                    operation.Prefetch,
                    operation.OrderedBatchTypes,
                    operation.OrderedBatchSize
                );
            }
        );

    /// <summary>Encodes an ack, nack, extend, release or reschedule of one or more leases.</summary>
    public static byte[] Tokens(Operation operation, IReadOnlyList<ModelItem> items) =>
        Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, Envelope(operation), items.Count);
                foreach (ModelItem item in items)
                    WriteItem(writer, operation.Kind, item);
            }
        );

    private static void WriteItem(in MessagePackWriter writer, OperationKind kind, ModelItem item)
    {
        var lease = LeaseReference.Of(item.Token);
        ResumeWrite resume = ModelResume.Encode(item.Resume);
        switch (kind)
        {
            case OperationKind.Ack:
                new AckItem
                {
                    Lease = lease,
                    Result = Utf8(item.Text),
                    FollowUps = ModelFollowUp.Encode(item.FollowUps),
                }.Write(writer);
                break;
            case OperationKind.Nack:
                new NackItem
                {
                    Lease = lease,
                    Error = Utf8(item.Text),
                    DelayMs = item.DelayMs,
                    Dead = item.Dead,
                    Patch = ModelPatch.Encode(item.Patch),
                    Resume = resume,
                    FollowUps = ModelFollowUp.Encode(item.FollowUps),
                }.Write(writer);
                break;
            case OperationKind.Extend:
                new ExtendItem
                {
                    Lease = lease,
                    LeaseMs = item.LeaseMs,
                    Progress = Utf8(item.Text),
                    ProgressSequence = item.ProgressSequence,
                    Patch = ModelPatch.Encode(item.Patch),
                    Resume = resume,
                }.Write(writer);
                break;
            case OperationKind.Release:
                new ReleaseItem
                {
                    Lease = lease,
                    DelayMs = item.DelayMs,
                    Patch = ModelPatch.Encode(item.Patch),
                    Resume = resume,
                    FollowUps = ModelFollowUp.Encode(item.FollowUps),
                    DependsOn = PlainJob.EncodeDependencies(item.DependsOn, item.RunsAfterFailure),
                }.Write(writer);
                break;
            default:
                new RescheduleItem
                {
                    Lease = lease,
                    DelayMs = item.DelayMs,
                    RunAtMs = item.RunAtMs,
                    PayloadKind = item.PayloadKind,
                    Payload = Utf8(item.Payload),
                    ContentType = Utf8(item.ContentType),
                    Priority = item.Priority,
                    FollowUps = ModelFollowUp.Encode(item.FollowUps),
                }.Write(writer);
                break;
        }
    }

    public static byte[] CancelOrRetry(Operation operation, string resumeState = "") =>
        Encode(
            (in MessagePackWriter writer) =>
                CancelOrRetryCommand.Write(
                    writer,
                    Envelope(operation),
                    operation.Job!.Value,
                    operation.IfVersion,
                    operation.IsForced,
                    Encoding.UTF8.GetBytes(resumeState)
                )
        );

    public static byte[] Complete(Operation operation) =>
        Encode(
            (in MessagePackWriter writer) =>
                new CompleteCommand
                {
                    Envelope = Envelope(operation),
                    Slot = operation.Job!.Value.Slot,
                    Sequence = operation.Job.Value.Sequence,
                    Result = Utf8(operation.Result),
                    Error = Utf8(operation.Error),
                    CompletedBy = "sender"u8,
                }.Write(writer)
        );

    public static byte[] Change(Operation operation, ChangedFields fields, PlainJob job) =>
        Encode(
            (in MessagePackWriter writer) =>
            {
                ChangeCommand.WriteStart(writer, Envelope(operation), operation.Job!.Value, operation.IfVersion, fields);
                job.Write(writer);
            }
        );

    /// <summary>Encodes a purge, redrive, pause or resume.</summary>
    public static byte[] QueueAction(Operation operation) =>
        Encode(
            (in MessagePackWriter writer) =>
                QueueCommand.Write(writer, Envelope(operation), Encoding.UTF8.GetBytes(operation.Queue))
        );

    public static byte[] DeleteQueue(Operation operation, bool force) =>
        Encode(
            (in MessagePackWriter writer) =>
                DeleteQueueCommand.Write(writer, Envelope(operation), Encoding.UTF8.GetBytes(operation.Queue), force)
        );

    public static byte[] Bulk(Operation operation) =>
        Encode(
            (in MessagePackWriter writer) =>
                BulkCommand.Write(writer, Envelope(operation), operation.Action, operation.Filter!.Encoded(), Utf8(operation.To))
        );

    /// <summary>Encodes a command that sets a named limit, or removes it if <paramref name="limit"/> is null.</summary>
    public static byte[] PutLimit(Operation operation, string name, Limit? limit) =>
        Encode(
            (in MessagePackWriter writer) =>
                PutLimitCommand.Write(writer, Envelope(operation), Encoding.UTF8.GetBytes(name), limit)
        );

    public static byte[] PutQueue(Operation operation, SettingsPatch patch) =>
        Encode(
            (in MessagePackWriter writer) =>
                PutQueueCommand.Write(
                    writer,
                    Envelope(operation),
                    Encoding.UTF8.GetBytes(operation.Queue),
                    patch.ReplaceAll,
                    Encode((in MessagePackWriter settings) => patch.Write(settings))
                )
        );

    public static CommandEnvelope Envelope(Operation operation)
    {
        CommandEnvelope envelope = default;
        if (operation.IdempotencyKey is not { } key)
            return envelope;
        envelope.ScopedKey = Hash(key);
        envelope.BodyHash = Hash(operation.KeyBody ?? "");
        return envelope;
    }

    private static byte[] Utf8(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text);

    public delegate void BodyWriter(in MessagePackWriter writer);

    public static byte[] Encode(BodyWriter write)
    {
        using var buffer = new PooledBuffer();
        write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }

    private static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text))[..CommandEnvelope.HashBytes];

    public static RequestedJob ToRequestedJob(PlainJob job) =>
        new()
        {
            Payload = job.Payload is null ? "" : ViewText.PayloadText(job.PayloadKind, Encoding.UTF8.GetBytes(job.Payload)),
            UniqueKey = job.Key,
            DeduplicationKey = job.DeduplicationKey,
            Until = job.Until,
            WindowMs = job.WindowMs,
            OnConflict = job.OnConflict,
            DelayMs = job.DelayMs,
            RunAtMs = job.RunAtMs,
            ExpireAfterMs = job.ExpireAfterMs,
            Retry = job.Retry,
            Group = job.Group,
            DependsOn = job.DependsOn,
            RunsAfterFailure = job.RunsAfterFailure,
            IsDead = job.IsDead,
            IsExternal = job.IsExternal,
        };
}
