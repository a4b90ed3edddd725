using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Encodes command bodies for tests.</summary>
public static class Bodies
{
    public static byte[] Enqueue(
        string queue,
        bool single,
        IReadOnlyList<PlainJob> jobs,
        (int Key, int Body)? idempotency = null,
        bool requiresQueue = false
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                RecordWriter record = EnqueueCommand.WriteStart(
                    writer,
                    Envelope(idempotency),
                    Encoding.UTF8.GetBytes(queue),
                    single,
                    jobs.Count
                );
                foreach (PlainJob job in jobs)
                    job.Write(writer);
                EnqueueCommand.WriteEnd(writer, record, requiresQueue, PlainJob.EncodeKeys(jobs));
            }
        );

    public static byte[] Lease(
        IReadOnlyList<string> queues,
        int maxJobs = 1,
        long? leaseMs = null,
        string? worker = null,
        long pullAheadMs = 0,
        long maxBytes = 8 << 20,
        (int Key, int Body)? idempotency = null,
        int prefetch = 0,
        string[]? orderedBatchTypes = null,
        int orderedBatchSize = 0
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseCommand.WriteStart(
                    writer,
                    Envelope(idempotency),
                    queues.Count,
                    prefetch,
                    orderedBatchTypes,
                    orderedBatchSize
                );
                foreach (string queue in queues)
                    writer.WriteString(queue);
                LeaseCommand.WriteEnd(
                    writer,
                    maxJobs,
                    leaseMs,
                    Encoding.UTF8.GetBytes(worker ?? ""),
                    pullAheadMs,
                    maxBytes,
                    prefetch,
                    orderedBatchTypes,
                    orderedBatchSize
                );
            }
        );

    public static byte[] Ack(
        IReadOnlyList<LeaseToken> tokens,
        string? result = null,
        (int Key, int Body)? idempotency = null,
        IReadOnlyList<ModelFollowUp>? followUps = null,
        IReadOnlyList<ModelLog.Line>? logs = null
    ) => Tokens(tokens, idempotency, (LeaseToken token, in MessagePackWriter writer) => new AckItem
            {
                Lease = LeaseReference.Of(token),
                Logs = ModelLog.Encode(logs),
                Result = Utf8(result),
                FollowUps = ModelFollowUp.Encode(followUps ?? []),
            }.Write(writer));

    public static byte[] Nack(
        IReadOnlyList<LeaseToken> tokens,
        string? error = null,
        long? delayMs = null,
        bool dead = false,
        (int Key, int Body)? idempotency = null,
        IReadOnlyList<ModelFollowUp>? followUps = null,
        IReadOnlyList<ModelLog.Line>? logs = null,
        bool allowsAck = false
    ) => Tokens(tokens, idempotency, (LeaseToken token, in MessagePackWriter writer) => new NackItem
            {
                Lease = LeaseReference.Of(token),
                Logs = ModelLog.Encode(logs),
                Error = Utf8(error),
                DelayMs = delayMs,
                Dead = dead,
                AllowsAck = allowsAck,
                FollowUps = ModelFollowUp.Encode(followUps ?? []),
            }.Write(writer));

    public static byte[] Extend(
        IReadOnlyList<LeaseToken> tokens,
        long leaseMs,
        string? progress = null,
        (int Key, int Body)? idempotency = null,
        IReadOnlyList<ModelLog.Line>? logs = null
    ) => Tokens(tokens, idempotency, (LeaseToken token, in MessagePackWriter writer) => new ExtendItem
            {
                Lease = LeaseReference.Of(token),
                Logs = ModelLog.Encode(logs),
                LeaseMs = leaseMs,
                Progress = Utf8(progress),
            }.Write(writer));

    public static byte[] Release(
        IReadOnlyList<LeaseToken> tokens,
        long? delayMs = null,
        (int Key, int Body)? idempotency = null,
        string? reason = null,
        bool started = false
    ) => Tokens(tokens, idempotency, (LeaseToken token, in MessagePackWriter writer) => new ReleaseItem
            {
                Lease = LeaseReference.Of(token),
                DelayMs = delayMs,
                Reason = Utf8(reason),
                Started = started,
            }.Write(writer));

    public static byte[] Reschedule(
        IReadOnlyList<LeaseToken> tokens,
        long? delayMs = null,
        long? runAtMs = null,
        string? payload = null,
        int? priority = null,
        (int Key, int Body)? idempotency = null,
        IReadOnlyList<ModelFollowUp>? followUps = null,
        IReadOnlyList<ModelLog.Line>? logs = null
    ) => Tokens(tokens, idempotency, (LeaseToken token, in MessagePackWriter writer) => new RescheduleItem
            {
                Lease = LeaseReference.Of(token),
                Logs = ModelLog.Encode(logs),
                DelayMs = delayMs,
                RunAtMs = runAtMs,
                PayloadKind = payload is null ? null : PayloadKind.Json,
                Payload = Utf8(payload),
                Priority = priority,
                FollowUps = ModelFollowUp.Encode(followUps ?? []),
            }.Write(writer));

    /// <summary>Encodes the body of a cancel or retry command.</summary>
    public static byte[] CancelOrRetry(JobId id, long? ifVersion = null, (int Key, int Body)? idempotency = null) =>
        Command.Encode((in MessagePackWriter writer) => CancelOrRetryCommand.Write(writer, Envelope(idempotency), id, ifVersion));

    public static byte[] RetryWithState(JobId id, string state, long? ifVersion = null) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                CancelOrRetryCommand.Write(writer, default, id, ifVersion, resumeState: Encoding.UTF8.GetBytes(state))
        );

    public static byte[] Retry(JobId id, MessageChoice messages) =>
        Command.Encode(
            (in MessagePackWriter writer) => CancelOrRetryCommand.Write(writer, default, id, null, messages: messages)
        );

    public static byte[] ForceRetry(JobId id) => ForceCancel(id);

    public static byte[] ForceCancel(JobId id, long? ifVersion = null) =>
        Command.Encode((in MessagePackWriter writer) => CancelOrRetryCommand.Write(writer, default, id, ifVersion, force: true));

    public static Dependency DependencyOn(JobId job) =>
        new()
        {
            Sequence = job.Sequence,
            Slot = job.Slot,
            Shard = job.Shard.Value,
        };

    public static byte[] Change(
        JobId id,
        ChangedFields fields,
        PlainJob job,
        long? ifVersion = null,
        (int Key, int Body)? idempotency = null,
        MessageChoice messages = default
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                RecordWriter record = ChangeCommand.WriteStart(writer, Envelope(idempotency), id, ifVersion, fields);
                job.Write(writer);
                ChangeCommand.WriteEnd(writer, record, messages);
            }
        );

    /// <summary>Encodes the body of a purge, redrive, pause or resume command.</summary>
    public static byte[] Operation(string queue, (int Key, int Body)? idempotency = null) =>
        Command.Encode(
            (in MessagePackWriter writer) => QueueCommand.Write(writer, Envelope(idempotency), Encoding.UTF8.GetBytes(queue))
        );

    public static byte[] DeleteQueue(string queue, bool force, (int Key, int Body)? idempotency = null) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                DeleteQueueCommand.Write(writer, Envelope(idempotency), Encoding.UTF8.GetBytes(queue), force)
        );

    /// <summary>Encodes the body of a bulk command.</summary>
    /// <param name="to">The target queue of a move, or null for any other action.</param>
    public static byte[] Bulk(
        BulkAction action,
        ModelFilter filter,
        (int Key, int Body)? idempotency = null,
        string? to = null
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) => BulkCommand.Write(writer, Envelope(idempotency), action, filter.Encoded(), Utf8(to))
        );

    public static byte[] StopMove(ulong operation) =>
        Command.Encode((in MessagePackWriter writer) => StopMoveCommand.Write(writer, default, operation));

    public static byte[] PutLimit(
        string name,
        Limit? limit,
        (int Key, int Body)? idempotency = null,
        WriteCondition condition = default
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                PutLimitCommand.Write(writer, Envelope(idempotency), Encoding.UTF8.GetBytes(name), limit, condition)
        );

    public static byte[] PutQueue(string queue, bool replaceAll, BodyWriter settings) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                PutQueueCommand.Write(writer, default, Encoding.UTF8.GetBytes(queue), replaceAll, Command.Encode(settings))
        );

    public static byte[] PutSchedule(
        string name,
        PlainSchedule schedule,
        (int Key, int Body)? idempotency = null,
        WriteCondition condition = default
    ) => Command.Encode((in writer) => schedule.Write(writer, Utf8(name), Envelope(idempotency), condition));

    /// <summary>Encodes the body of a command that deletes, pauses, resumes or runs a schedule.</summary>
    public static byte[] Schedule(string name, (int Key, int Body)? idempotency = null, WriteCondition condition = default) =>
        Command.Encode((in writer) => ScheduleCommand.Write(writer, Envelope(idempotency), Utf8(name), condition));

    public static byte[] Backfill(string name, long tag, long[] times, (int Key, int Body)? idempotency = null) =>
        Command.Encode((in writer) => BackfillCommand.Write(writer, Envelope(idempotency), Utf8(name), tag, times));

    public static byte[] ScheduleTimes(string name, ulong number, long after, params long[] times) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                ScheduleTimesCommand.WriteStart(writer, 1);
                ScheduleTimesItem.Write(writer, Encoding.UTF8.GetBytes(name), number, after, times);
            }
        );

    /// <summary>Encodes the dead letter of a job that had one attempt and died in queue "q" of another shard.</summary>
    public static byte[] DeadLetter(string queue, PlainJob job, (int Key, int Body)? idempotency = null) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                var origin = new JobReference { Id = new JobId(5, new Primitives.ShardId(1), 5), Queue = "q"u8 };
                DeadLetterCommand.WriteStart(
                    writer,
                    Envelope(idempotency),
                    Encoding.UTF8.GetBytes(queue),
                    origin,
                    JobReason.Attempts,
                    BitConverter.GetBytes(ModelDeadLetter.HashOf("q"))
                );
                writer.WriteArrayHeader(1);
                writer.WriteRecordHeader(6);
                writer.WriteInt64(1);
                writer.WriteString("w");
                // The attempt's timestamps are far in the future, as if the sending shard's clock were ahead.
                writer.WriteInt64(long.MaxValue - 1);
                writer.WriteInt64(long.MaxValue);
                writer.WriteInt64((byte)AttemptOutcome.Failed);
                writer.WriteString("boom");
                job.Write(writer);
            }
        );

    /// <summary>
    /// Encodes another shard's request to be notified about local jobs that its own jobs depend on. Each dependency carries the
    /// number by which that shard identifies it.
    /// </summary>
    public static byte[] Await(
        Primitives.ShardId from,
        Dependency[] jobs,
        (int Key, int Body)? idempotency = null,
        AwaitMode mode = AwaitMode.Lasting
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                Envelope(idempotency).WriteStart(writer, 2);
                AwaitCommand.WriteContent(writer, from, jobs, mode);
            }
        );

    public static byte[] DependencyChanged(
        ulong number,
        ulong version,
        DependencyStatus status,
        bool wasCancelled,
        string? result,
        (int Key, int Body)? idempotency = null,
        ulong[]? otherNumbers = null,
        (JobReason Reason, string? Error) failure = default,
        bool dependsOnRejection = false
    ) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                Envelope(idempotency).WriteStart(writer, 2);
                new DependencyChangedCommand
                {
                    OtherNumbers = otherNumbers,
                    Number = number,
                    Version = version,
                    Status = status,
                    WasCancelled = wasCancelled,
                    Reason = failure.Reason,
                    Error = Utf8(failure.Error),
                    DependsOnRejection = dependsOnRejection,
                    Result = Utf8(result),
                }.WriteContent(writer);
            }
        );

    public static byte[] HoldDependencies(params JobId[] jobs) =>
        Command.Encode((in MessagePackWriter writer) => HoldDependenciesCommand.Write(writer, jobs));

    public static byte[] EndHolds(params JobId[] jobs) =>
        Command.Encode((in MessagePackWriter writer) => HoldDependenciesCommand.Write(writer, jobs, ends: true));

    /// <summary>Encodes the confirmation that an outbox message was delivered.</summary>
    /// <param name="id">The dead job that was sent.</param>
    /// <param name="movedTo">The job's id in the target shard, or null if that shard rejected it.</param>
    public static byte[] Delivered(JobId id, JobId? movedTo) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                new DeliveredCommand
                {
                    Slot = id.Slot,
                    Sequence = id.Sequence,
                    Result = Command.Encode(
                        (in MessagePackWriter result) =>
                            (movedTo is { } there ? new JobReference { Id = there, Queue = "there"u8 } : default).Write(result)
                    ),
                }.Write(writer)
        );

    public static byte[] Settings(ReplicatedSettings settings) =>
        Command.Encode((in MessagePackWriter writer) => SettingsCommand.Write(writer, settings));

    public static byte[] Tick(int percent, int commitMs = 0) =>
        Command.Encode((in MessagePackWriter writer) => TickCommand.Write(writer, percent, commitMs));

    public static byte[] Empty() => Command.Encode((in MessagePackWriter writer) => EmptyCommand.Write(writer));

    private delegate void ItemWriter(LeaseToken token, in MessagePackWriter writer);

    private static byte[] Tokens(IReadOnlyList<LeaseToken> tokens, (int Key, int Body)? idempotency, ItemWriter item) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, Envelope(idempotency), tokens.Count);
                foreach (LeaseToken token in tokens)
                    item(token, writer);
            }
        );

    internal static CommandEnvelope Envelope((int Key, int Body)? idempotency)
    {
        if (idempotency is not { } given)
            return default;
        byte[] key = new byte[CommandEnvelope.HashBytes];
        byte[] body = new byte[CommandEnvelope.HashBytes];
        BitConverter.TryWriteBytes(key, given.Key + 1);
        BitConverter.TryWriteBytes(body, given.Body + 1);
        return new CommandEnvelope { ScopedKey = key, BodyHash = body };
    }

    private static byte[] Utf8(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text);
}
