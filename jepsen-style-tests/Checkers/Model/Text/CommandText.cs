using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Decodes log commands and applies them to the reference model.</summary>
internal static partial class CommandText
{
    /// <summary>Applies a command and returns the model's response as text.</summary>
    public static string Run(JobModel model, in CommandFrame frame)
    {
        var type = (CommandType)frame.Type;
        if (type == CommandType.RemoveHistory)
            return model.RemoveHistory(RemoveHistoryCommand.Read(frame.Body)!);
        if (type == CommandType.ReserveTurn)
            return ResultText.Head(model.Limits.ReserveTurn(ReserveTurnCommand.Read(frame.Body)!), false, model.Index);
        if (model.IsDeliveryPaused && (type.IsShardMessage() || type == CommandType.Delivered))
            return ResultText.Head(ResultCode.DeliveryPaused, false, model.Index);
        if (
            (model.Authenticate(AccessText.CallerOf(type, frame.Body)) ?? AccessText.Run(model, type, frame.Body)) is { } response
        )
            return response;
        if (type is CommandType.PutQuota or CommandType.SyncQuotas)
            return OnQuotas(model, type, frame.Body);
        model.RemoteUsage = RemoteUsageOf(type, frame.Body);
        if (
            type is CommandType.PutLimit or CommandType.PutSchedule or CommandType.DeleteSchedule
            && CommandEnvelope.TryRead(frame.Body, out CommandEnvelope claimed)
            && model.RejectSuperseded(claimed.Claim) is { } superseded
        )
            return superseded;
        if (
            !type.IsShardMessage()
            || !CommandEnvelope.TryRead(frame.Body, out CommandEnvelope envelope)
            || envelope.PreviousMessage is not { } previous
        )
            return Execute(model, frame);
        // The low 64 bits of a message's key are its number.
        Int128 key = BitConverter.ToInt128(envelope.ScopedKey);
        return model.ReplayMessage(key, key - (ulong)key + previous) ?? model.KeepReceipt(key, Execute(model, frame));
    }

    private static RemoteUsage? RemoteUsageOf(CommandType type, ReadOnlySpan<byte> body) =>
        !ShardGroundTruth.IsInternalCommand(type) && CommandEnvelope.TryRead(body, out CommandEnvelope envelope)
            ? RemoteUsage.Read(envelope.RemoteUsage)
            : null;

    private static string OnQuotas(JobModel model, CommandType type, ReadOnlySpan<byte> body) =>
        type == CommandType.PutQuota
            ? model.PutQuota(PutQuotaCommand.Read(body)!)
            : model.SyncQuotas(SyncQuotasCommand.Read(body)!);

    private static string Execute(JobModel model, in CommandFrame frame)
    {
        var type = (CommandType)frame.Type;
        switch (type)
        {
            case CommandType.PauseDelivery:
                Require.Readable(PauseDeliveryCommand.TryRead(frame.Body, out PauseDeliveryCommand delivery));
                return model.PauseDelivery(delivery.Holder, delivery.DurationMs);
            case CommandType.Tick or CommandType.Checkpoint or CommandType.TestOnly:
                return ResultText.Head(ResultCode.Ok, false, model.Index);
            case CommandType.Settings:
                Require.Readable(SettingsCommand.TryRead(frame.Body, out ReplicatedSettings settings));
                model.Set(settings!);
                return ResultText.Head(ResultCode.Ok, false, model.Index);
            case CommandType.Enqueue:
                return Enqueue(model, frame.Body);
            case CommandType.Lease:
                return Lease(model, frame.Body);
            case CommandType.Cancel:
                Require.Readable(CancelOrRetryCommand.TryRead(frame.Body, out CancelOrRetryCommand cancel));
                return model.Cancel(cancel.Sequence, cancel.IfVersion, KeyOf(cancel.Envelope), cancel.Force);
            case CommandType.Retry:
                return Retry(model, frame.Body);
            case CommandType.Complete:
                return Complete(model, frame.Body);
            case CommandType.Purge or CommandType.Redrive:
                Require.Readable(QueueCommand.TryRead(frame.Body, out QueueCommand queue));
                return model.PurgeOrRedrive(Text(queue.Queue), type == CommandType.Purge, KeyOf(queue.Envelope));
            case CommandType.DeleteQueue:
                Require.Readable(DeleteQueueCommand.TryRead(frame.Body, out DeleteQueueCommand deletion));
                return model.DeleteQueue(Text(deletion.Queue), deletion.Force, KeyOf(deletion.Envelope));
            case CommandType.Pause or CommandType.Resume:
                Require.Readable(QueueCommand.TryRead(frame.Body, out QueueCommand pause));
                return model.PauseQueue(Text(pause.Queue), type == CommandType.Pause, KeyOf(pause.Envelope));
            case CommandType.Bulk or CommandType.StopMove:
                return OnBulkChange(model, type, frame.Body);
            case CommandType.Change:
                return Change(model, frame.Body);
            case CommandType.SendMessage:
                Require.Readable(SendMessageCommand.TryRead(frame.Body, out SendMessageCommand message));
                return model.SendMessage(PlainMessage.Of(message), KeyOf(message.Envelope));
            case CommandType.PutQueue:
                Require.Readable(PutQueueCommand.TryRead(frame.Body, out PutQueueCommand put));
                return model.PutQueue(Text(put.Queue), put.ReplaceAll, ModelMap.Read(put.Settings), KeyOf(put.Envelope));
            case CommandType.PutLimit:
                return PutLimit(model, frame.Body);
            case CommandType.ClaimName or CommandType.MovedSchedule or CommandType.LimitChanged:
                return OnName(model, type, frame.Body);
            case (>= CommandType.PutSchedule and <= CommandType.RunSchedule) or CommandType.BackfillSchedule:
                return OnSchedule(model, type, frame.Body);
            case CommandType.DeadLetter
            or CommandType.MovedJob
            or CommandType.FollowUps
            or CommandType.Await
            or CommandType.NameQueue
            or CommandType.DependencyChanged:
                return ApplyShardMessage(model, type, frame.Body);
            case CommandType.HoldDependencies:
                return HoldDependencies(model, frame.Body);
            case CommandType.Delivered:
                return Delivered(model, frame.Body);
            case CommandType.ScheduleTimes:
                return ScheduleTimes(model, frame.Body);
            default:
                return OnTokens(model, type, frame.Body);
        }
    }

    private static string Retry(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(CancelOrRetryCommand.TryRead(body, out CancelOrRetryCommand retry));
        string? state = ViewText.Text(retry.ResumeState);
        return model.Retry(retry.Sequence, retry.IfVersion, KeyOf(retry.Envelope), retry.Force, state, retry.Messages);
    }

    private static string Change(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(ChangeCommand.TryRead(body, out ChangeCommand change));
        PlainJob job = Plain(change.Job);
        return model.Change(change.Sequence, change.IfVersion, change.Fields, job, KeyOf(change.Envelope), change.Messages);
    }

    private static string Complete(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(CompleteCommand.TryRead(body, out CompleteCommand command));
        (string? result, string? error) = (ViewText.Text(command.Result), ViewText.Text(command.Error));
        return model.Complete(command.Sequence, result, error, KeyOf(command.Envelope), ViewText.Text(command.CompletedBy));
    }

    private static string Delivered(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(DeliveredCommand.TryRead(body, out DeliveredCommand delivered));
        var result = new MessagePackReader(delivered.Result);
        Require.Readable(JobReference.TryRead(ref result, out JobReference there));
        return model.Moved(delivered.Sequence, ViewText.Reference(there.Id.Sequence, ViewText.Text(there.Queue)));
    }

    private static string OnBulkChange(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        if (type == CommandType.StopMove)
        {
            Require.Readable(StopMoveCommand.TryRead(body, out StopMoveCommand stop));
            return model.StopMove(stop.Operation, KeyOf(stop.Envelope));
        }

        Require.Readable(BulkCommand.TryRead(body, out BulkCommand bulk));
        return model.Bulk(bulk.Action, ModelFilter.Of(bulk.Filter), KeyOf(bulk.Envelope), ViewText.Text(bulk.To));
    }

    /// <summary>Applies a message that the leader of another shard delivered.</summary>
    private static string ApplyShardMessage(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        switch (type)
        {
            case CommandType.MovedJob:
                Require.Readable(MovedJobCommand.TryRead(body, out MovedJobCommand moved));
                string origin = ViewText.Reference(moved.Origin.Id.Sequence, Text(moved.Origin.Queue))!;
                Int128? predecessor = KeyOf(
                    new CommandEnvelope { ScopedKey = moved.PredecessorKey, BodyHash = moved.PredecessorKey }
                )?.Key;
                return model.ReceiveMoved(
                    new ModelMove(Text(moved.Queue), origin, Plain(moved.Job), moved.HasJoinedGroup),
                    KeyOf(moved.Envelope),
                    predecessor
                );
            case CommandType.DeadLetter:
                return DeadLetter(model, body);
            case CommandType.FollowUps:
                Require.Readable(FollowUpsCommand.TryRead(body, out FollowUpsCommand followUps));
                bool areCancelled = followUps.AreCancelled;
                return model.FollowUps(
                    Plain(followUps.FollowUps).ConvertAll(one => one.CancelIf(areCancelled)),
                    followUps.Owner,
                    KeyOf(followUps.Envelope)
                );
            case CommandType.NameQueue:
                Require.Readable(NameQueueCommand.TryRead(body, out NameQueueCommand naming));
                return model.NameQueue(Text(naming.Queue), Text(naming.Source), naming.IsNamed, KeyOf(naming.Envelope));
            case CommandType.Await:
                return Await(model, body);
            default:
                Require.Readable(DependencyChangedCommand.TryRead(body, out DependencyChangedCommand changed));
                return model.DependencyChanged(
                    [changed.Number, .. changed.OtherNumbers],
                    changed.Version,
                    changed.Status,
                    changed.WasCancelled,
                    ViewText.Text(changed.Result),
                    KeyOf(changed.Envelope),
                    (changed.Reason, ViewText.WithoutSlots(ViewText.Text(changed.Error))),
                    changed.DependsOnRejection
                );
        }
    }

    public static string Worker(ReadOnlySpan<byte> leaseBody)
    {
        Require.Readable(LeaseCommand.TryRead(leaseBody, out LeaseCommand command));
        return Text(command.Worker);
    }

    /// <summary>
    /// Returns the marker that a client put into a command to identify it in the log, or null if there is none.
    /// </summary>
    public static string? Mark(in CommandFrame frame)
    {
        var type = (CommandType)frame.Type;
        if (type == CommandType.Enqueue)
        {
            Require.Readable(EnqueueCommand.TryRead(frame.Body, out EnqueueCommand command));
            MessagePackReader jobs = command.Jobs;
            Require.Readable(JobSpec.TryRead(ref jobs, out JobSpec spec));
            return (PlainContent.Read(spec.Content)["headers"] as ModelMap)?.Pairs is ["traceparent", { } context]
                ? context
                : null;
        }

        if (type is not (CommandType.Ack or CommandType.Nack or CommandType.Extend))
            return null;
        Require.Readable(LeaseVerbCommand.TryReadStart(frame.Body, out LeaseVerbCommand tokens));
        MessagePackReader items = tokens.Items;
        return Item(type, ref items).Text;
    }

    private static string Enqueue(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(EnqueueCommand.TryRead(body, out EnqueueCommand command));
        var jobs = new List<PlainJob>(command.Count);
        MessagePackReader reader = command.Jobs;
        var keys = new MessagePackReader(command.DeduplicationKeys);
        bool hasKeys = keys.TryReadArrayHeader(out _);
        for (int i = 0; i < command.Count; i++)
        {
            DeduplicationKey key = default;
            Require.Readable(JobSpec.TryRead(ref reader, out JobSpec spec));
            Require.Readable(!hasKeys || DeduplicationKey.TryRead(ref keys, out key));
            Int128? former = key.FormerRequest.IsEmpty ? null : BitConverter.ToInt128(key.FormerRequest);
            jobs.Add(Plain(spec) with { DeduplicationKey = ViewText.Text(key.Text), FormerRequest = former });
        }

        return model.Enqueue(Text(command.Queue), command.Single, jobs, KeyOf(command.Envelope), command.RequiresQueue);
    }

    private static string DeadLetter(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(DeadLetterCommand.TryRead(body, out DeadLetterCommand command));
        var attempts = new List<ModelAttempt>();
        for (int i = 0; i < command.AttemptCount; i++)
        {
            Require.Readable(AttemptView.TryRead(ref command.Attempts, out AttemptView attempt));
            attempts.Add(
                new ModelAttempt
                {
                    Number = attempt.Attempt,
                    Worker = ViewText.Text(attempt.Worker),
                    StartedAt = attempt.StartedAtMs,
                    EndedAt = attempt.EndedAtMs,
                    Outcome = attempt.Outcome,
                    Error = ViewText.Text(attempt.Error),
                    Count = attempt.Count,
                }
            );
        }

        string origin = ViewText.Reference(command.Origin.Id.Sequence, Text(command.Origin.Queue))!;
        ulong[] diedIn = System.Runtime.InteropServices.MemoryMarshal.Cast<byte, ulong>(command.DiedIn).ToArray();
        return model.DeadLetter(
            new ModelDeadLetter(Text(command.Queue), origin, command.Reason, diedIn, attempts, Plain(command.Job))
            {
                Log = ModelLog.Decode(command.Log),
            },
            KeyOf(command.Envelope)
        );
    }

    private static string HoldDependencies(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(HoldDependenciesCommand.TryRead(body, out HoldDependenciesCommand command));
        var sequences = new List<ulong>();
        for (var each = new DependencyList(command.Jobs); each.MoveNext(); )
            sequences.Add(each.Current.Sequence);
        return model.HoldDependencies(sequences, command.Ends);
    }

    private static string Await(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(AwaitCommand.TryRead(body, out AwaitCommand command));
        var jobs = new List<(ulong Sequence, ulong Number)>();
        while (command.TryNext(out Dependency one))
            jobs.Add((one.Sequence, one.Number));
        return model.Await(command.Shard, jobs, KeyOf(command.Envelope), command.Mode);
    }

    private static string PutLimit(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(PutLimitCommand.TryRead(body, out PutLimitCommand put));
        return model.PutLimit(Text(put.Name), put.Limit, KeyOf(put.Envelope), put.Envelope.Claim, put.Condition);
    }

    private static string OnName(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        if (type == CommandType.ClaimName)
        {
            Require.Readable(ClaimNameCommand.TryRead(body, out NameClaim claim));
            return model.ClaimName(claim);
        }

        Require.Readable(NameMessage.TryRead(body, out ReadOnlySpan<byte> content));
        if (type == CommandType.LimitChanged)
        {
            Require.Readable(PutLimitCommand.TryRead(content, out PutLimitCommand limit));
            return model.LimitChanged(Text(limit.Name), limit.Limit);
        }

        return MovedSchedule(model, content);
    }

    private static PlainJob Plain(scoped in JobSpec spec)
    {
        bool hasKey = !spec.UniqueKey.IsEmpty;
        return new PlainJob
        {
            Payload = spec.PayloadKind == PayloadKind.None ? null : ViewText.PayloadText(spec.PayloadKind, spec.Payload),
            Bytes = spec.PayloadKind == PayloadKind.Bytes,
            ContentType = ViewText.Text(spec.ContentType),
            Content = PlainContent.Read(spec.Content),
            Priority = spec.Priority,
            DelayMs = spec.DelayMs,
            RunAtMs = spec.RunAtMs,
            Key = ViewText.Text(spec.UniqueKey),
            Until = hasKey ? spec.UniqueUntil : UniqueUntil.Finished,
            WindowMs = spec.UniqueWindowMs,
            MaxDelayMs = spec.UniqueMaxDelayMs,
            OnConflict = hasKey ? spec.OnConflict : ConflictChoice.Return,
            MaxAttempts = spec.MaxAttempts,
            Retry = spec.Retry,
            ExpireAfterMs = spec.ExpireAfterMs,
            KeepMs = spec.KeepMs,
            KeepDeadMs = spec.KeepDeadMs,
            TimeoutMs = spec.TimeoutMs,
            Group = ViewText.Text(spec.Group),
            UnorderedGroup = ViewText.Text(spec.UnorderedGroup),
            Limits = ViewText.Names(spec.Limits),
            DependsOn = PlainJob.DecodeDependencies(spec.DependsOn),
            RunsAfterFailure = new DependencyList(spec.DependsOn).RunsAfterFailure,
            IsDead = spec.IsDead,
            Error = ViewText.Text(spec.Error),
            Parent = ViewText.WithoutSlot(spec.Parent),
            ParentRevision = spec.ParentRevision,
            IsExternal = spec.IsExternal,
            ResumeState = ViewText.Text(spec.ResumeState),
            Schedule = ViewText.Text(spec.Schedule),
            ScheduledForMs = spec.ScheduledForMs,
        };
    }

    private static List<ModelFollowUp> Plain(ReadOnlySpan<byte> followUps)
    {
        var plain = new List<ModelFollowUp>();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
            plain.Add(new ModelFollowUp(Text(each.Current.Queue), Plain(each.Current.Job)));
        return plain;
    }

    private static string Lease(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(LeaseCommand.TryRead(body, out LeaseCommand command));
        string[] names = new string[command.QueueCount];
        MessagePackReader reader = command.Queues;
        for (int i = 0; i < names.Length; i++)
        {
            Require.Readable(reader.TryReadString(out ReadOnlySpan<byte> name));
            names[i] = Text(name);
        }

        reader = new MessagePackReader(command.OrderedBatchTypes);
        List<string>? types = reader.TryReadArrayHeader(out _) ? [] : null;
        while (types is not null && reader.TryReadString(out ReadOnlySpan<byte> type))
            types.Add(Text(type));

        // The first job is granted regardless of its size. With a byte budget of 0, no further job fits.
        int maxJobs = command.MaxBytes == 0 ? 1 : command.MaxJobs;
        int prefetch = command.MaxBytes == 0 ? 0 : command.Prefetch;
        return model.Lease(
            names,
            maxJobs,
            command.LeaseMs,
            Text(command.Worker),
            command.PullAheadMs,
            KeyOf(command.Envelope),
            prefetch,
            types?.ToArray(),
            command.OrderedBatchSize
        );
    }

    private static string OnTokens(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        Require.Readable(LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command));
        (Int128, Int128)? key = KeyOf(command.Envelope);
        MessagePackReader reader = command.Items;
        var items = new List<ModelItem>(command.Count);
        for (int i = 0; i < command.Count; i++)
            items.Add(Item(type, ref reader));
        return type switch
        {
            CommandType.Ack => model.Ack(items, key),
            CommandType.Nack => model.Nack(items, key),
            CommandType.Extend => model.Extend(items, key),
            CommandType.Release => model.Release(items, key),
            CommandType.Revoke => model.Revoke(items),
            _ => model.Reschedule(items, key),
        };
    }

    private static ModelItem Item(CommandType type, ref MessagePackReader reader)
    {
        switch (type)
        {
            case CommandType.Ack:
                Require.Readable(AckItem.TryRead(ref reader, out AckItem ack));
                return new ModelItem(TokenOf(ack.Lease))
                {
                    Text = ViewText.Text(ack.Result),
                    UnlessCancelled = ack.UnlessCancelled,
                    FollowUps = Plain(ack.FollowUps),
                    Logs = ModelLog.DecodeLines(ack.Logs),
                };
            case CommandType.Nack:
                Require.Readable(NackItem.TryRead(ref reader, out NackItem nack));
                return new ModelItem(TokenOf(nack.Lease))
                {
                    Text = ViewText.Text(nack.Error),
                    DelayMs = nack.DelayMs,
                    Dead = nack.Dead,
                    AllowsAck = nack.AllowsAck,
                    ThenOnlyIfDead = nack.ThenOnlyIfDead,
                    FollowUps = Plain(nack.FollowUps),
                    Logs = ModelLog.DecodeLines(nack.Logs),
                    Resume = ModelResume.Of(nack.Resume),
                    Patch = ModelPatch.Of(nack.Patch),
                };
            case CommandType.Extend:
                Require.Readable(ExtendItem.TryRead(ref reader, out ExtendItem extend));
                return new ModelItem(TokenOf(extend.Lease))
                {
                    LeaseMs = extend.LeaseMs,
                    Text = ViewText.Text(extend.Progress),
                    ProgressSequence = extend.ProgressSequence,
                    Logs = ModelLog.DecodeLines(extend.Logs),
                    Resume = ModelResume.Of(extend.Resume),
                    Patch = ModelPatch.Of(extend.Patch),
                };
            case CommandType.Release or CommandType.Revoke:
                Require.Readable(ReleaseItem.TryRead(ref reader, out ReleaseItem release));
                return new ModelItem(TokenOf(release.Lease))
                {
                    DelayMs = release.DelayMs,
                    Text = ViewText.Text(release.Reason),
                    Started = release.Started,
                    AwaitMessage = ModelMailbox.Position.Of(release.AwaitMessage),
                    Resume = ModelResume.Of(release.Resume),
                    Patch = ModelPatch.Of(release.Patch),
                    FollowUps = Plain(release.FollowUps),
                    DependsOn = PlainJob.DecodeDependencies(release.DependsOn),
                    RunsAfterFailure = new DependencyList(release.DependsOn).RunsAfterFailure,
                };
            default:
                return Reschedule(ref reader);
        }
    }

    private static ModelItem Reschedule(ref MessagePackReader reader)
    {
        Require.Readable(RescheduleItem.TryRead(ref reader, out RescheduleItem reschedule));
        return new ModelItem(TokenOf(reschedule.Lease))
        {
            DelayMs = reschedule.DelayMs,
            RunAtMs = reschedule.RunAtMs,
            PayloadKind = reschedule.PayloadKind,
            Payload = reschedule.PayloadKind is null or PayloadKind.None
                ? null
                : ViewText.PayloadText(reschedule.PayloadKind.Value, reschedule.Payload),
            ContentType = ViewText.Text(reschedule.ContentType),
            Priority = reschedule.Priority,
            FirstUnread = reschedule.FirstUnread?.Select(first => ModelMailbox.Position.Of(first)!).ToList(),
            FollowUps = Plain(reschedule.FollowUps),
            Logs = ModelLog.DecodeLines(reschedule.Logs),
        };
    }

    private static (Int128 Key, Int128 Body)? KeyOf(scoped in CommandEnvelope envelope) =>
        envelope.HasKey ? (BitConverter.ToInt128(envelope.ScopedKey), BitConverter.ToInt128(envelope.BodyHash)) : null;

    private static LeaseToken TokenOf(LeaseReference lease) => new(new JobId(lease.Sequence, default, lease.Slot), lease.Fence);

    private static string Text(ReadOnlySpan<byte> utf8) => Encoding.UTF8.GetString(utf8);
}
