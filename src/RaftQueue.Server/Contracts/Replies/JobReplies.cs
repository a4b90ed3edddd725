using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Sqs.Messages;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Writes state machine results as responses. Each method returns false if the result cannot be decoded, which indicates a bug or
/// a version mismatch. The partial output must then be discarded.
/// </summary>
public static class JobReplies
{
    /// <summary>
    /// Writes a complete job, including payload, tags and headers, or only the requested <paramref name="fields"/> for a listing.
    /// The parts that <paramref name="caller"/> may not see are omitted.
    /// </summary>
    public static bool TryWriteJob(
        ReplyWriter reply,
        Caller caller,
        ShardId shard,
        scoped ref MessagePackReader body,
        JobFields? fields = null
    )
    {
        if (!JobView.TryRead(ref body, out JobView job))
            return false;
        reply.BeginObject();
        bool isComplete = TryWriteMembers(reply, caller, shard, ref job, fields);
        if (Wants(fields, JsonNames.Lease))
            WriteLease(reply, job);
        reply.EndObject();
        return isComplete;
    }

    /// <summary>Writes the response to a single enqueue and returns the job's id in <paramref name="id"/>.</summary>
    public static bool TryWriteSingle(
        ReplyWriter reply,
        Caller caller,
        ShardId shard,
        scoped ref MessagePackReader body,
        out JobId id,
        out bool created
    )
    {
        id = default;
        created = false;
        if (!SingleEnqueueView.TryRead(ref body, out SingleEnqueueView view))
            return false;
        id = new JobId(view.Job.Sequence, shard, view.Job.Slot);
        created = view.Created;
        reply.BeginObject();
        bool isComplete = TryWriteMembers(reply, caller, shard, ref view.Job, fields: null, withContent: false);
        WriteLease(reply, view.Job);
        WriteDuplicate(reply, view.Duplicate, view.Replaced);
        reply.EndObject();
        return isComplete;
    }

    /// <summary>Writes the response to a batch enqueue.</summary>
    public static bool TryWriteBatch(ReplyWriter reply, ShardId shard, scoped ref MessagePackReader body, out bool anyCreated)
    {
        anyCreated = false;
        if (!body.TryOpenRows(out int count))
            return false;
        reply.BeginObject();
        reply.BeginArray("jobs"u8);
        for (int i = 0; i < count; i++)
        {
            if (!EnqueueRow.TryRead(ref body, out EnqueueRow row))
                return false;
            anyCreated |= row.Created;
            reply.BeginObject();
            WriteId(reply, new JobId(row.Sequence, shard, row.Slot));
            reply.Name(JsonNames.State);
            reply.Value(JsonNames.Of(row.State));
            WriteDuplicate(reply, row.Duplicate, row.Replaced);
            reply.EndObject();
        }

        reply.EndArray();
        reply.EndObject();
        return true;
    }

    /// <summary>Writes the <c>jobs</c> member of the response to a lease request that was granted jobs.</summary>
    public static bool TryWriteGrants(ReplyWriter reply, ShardId shard, VersionGates gates, scoped ref MessagePackReader body)
    {
        if (!body.TryOpenRows(out int count))
            return false;
        reply.BeginArray("jobs"u8);
        for (int i = 0; i < count; i++)
        {
            if (!GrantView.TryRead(ref body, out GrantView grant))
                return false;
            reply.BeginObject();
            if (!TryWriteMembers(reply, caller: null, shard, ref grant.Job, fields: null))
                return false;
            WriteGrant(reply, shard, gates, grant);
            reply.EndObject();
        }

        reply.EndArray();
        return true;
    }

    public static void WriteId(ReplyWriter reply, in JobId id) => Id(reply, JsonNames.Id, id, fields: null);

    private static void WriteDuplicate(ReplyWriter reply, bool duplicate, bool? replaced)
    {
        if (!duplicate)
            return;
        reply.Name(JsonNames.Duplicate);
        reply.Value(true);
        if (replaced is not { } done)
            return;
        reply.Name(JsonNames.Replaced);
        reply.Value(done);
    }

    private static void WriteGrant(ReplyWriter reply, ShardId shard, VersionGates gates, scoped in GrantView grant)
    {
        Span<byte> token = stackalloc byte[LeaseToken.MaxTextLength];
        int length = new LeaseToken(new JobId(grant.Job.Sequence, shard, grant.Job.Slot), grant.Fence).Format(token);
        reply.Name(JsonNames.Lease);
        reply.BeginObject();
        reply.Name(JsonNames.Token);
        reply.Value(token[..length]);
        reply.Name(JsonNames.Fence);
        reply.Value(grant.Fence);
        Time(reply, JsonNames.ExpiresAt, grant.ExpiresAtMs);
        Number(reply, JsonNames.RemainingMs, grant.RemainingMs);
        if (grant.TimeoutMs is { } timeoutMs)
            reply.Member("timeoutMs"u8, timeoutMs);
        if (grant.BlocksOthers)
            reply.Member("blocksOthers"u8, true);
        if (gates.PatchesAcrossLeases && !grant.Job.ResumeState.IsEmpty)
            reply.Member("acceptsPatches"u8, true);
        reply.EndObject();
    }

    private static void WriteLease(ReplyWriter reply, scoped in JobView job)
    {
        if (!job.HasLease)
            return;
        reply.Name(JsonNames.Lease);
        reply.BeginObject();
        Text(reply, JsonNames.Worker, job.LeaseWorker);
        reply.Name(JsonNames.Fence);
        reply.Value(job.LeaseFence);
        Time(reply, JsonNames.ExpiresAt, job.LeaseExpiresAtMs);
        reply.EndObject();
    }

    private static bool Wants(JobFields? fields, JsonName name) => fields is null || fields.Has(name);

    /// <summary>
    /// Writes all members of a job except <c>lease</c>, restricted to <paramref name="fields"/> if that is given.
    /// <paramref name="caller"/> is null for the holder of a new lease, who sees everything.
    /// </summary>
    private static bool TryWriteMembers(
        ReplyWriter reply,
        Caller? caller,
        ShardId shard,
        scoped ref JobView job,
        JobFields? fields,
        bool withContent = true
    )
    {
        WriteId(reply, new JobId(job.Sequence, shard, job.Slot));
        Text(reply, JsonNames.Queue, job.Queue, fields);
        bool isHidden = caller?.ReadsPayloadOf(job) == false;
        if (isHidden)
            Hide(reply, ref job);
        if (!TryWriteContent(reply, ref job, fields, withContent, isHidden))
            return false;
        if (TryName(reply, JsonNames.State, fields))
            reply.Value(JsonNames.Of(job.State));
        if (job.Reason != JobReason.None && TryName(reply, JsonNames.Reason, fields))
            reply.Value(job.Reason.Text());
        Flag(reply, JsonNames.External, job.IsExternal, fields);
        Text(reply, JsonNames.CompletedBy, job.CompletedBy, fields);
        Text(reply, JsonNames.Limit, job.HeldBackBy, fields);
        Number(reply, JsonNames.Priority, job.Priority, fields);
        Number(reply, JsonNames.Attempt, job.Attempt, fields);
        Number(reply, JsonNames.MaxAttempts, job.MaxAttempts, fields);
        Number(reply, JsonNames.Failures, job.Failures, fields);
        Number(reply, JsonNames.Runs, job.Runs, fields);
        Number(reply, JsonNames.Version, job.Version, fields);
        if (job.Revision != 0)
            Number(reply, JsonNames.Revision, job.Revision, fields);
        Time(reply, JsonNames.CreatedAt, job.CreatedAtMs, fields);
        Time(reply, JsonNames.RunAt, job.RunAtMs, fields);
        WriteMessages(reply, job, fields);
        if (job.ExpiresAtMs is { } expires)
            Time(reply, JsonNames.ExpiresAt, expires, fields);
        if (job.StartedAtMs is { } started)
            Time(reply, JsonNames.StartedAt, started, fields);
        if (job.FinishedAtMs is { } finished)
            Time(reply, JsonNames.FinishedAt, finished, fields);
        Text(reply, JsonNames.Schedule, job.Schedule, fields);
        if (job.ScheduledForMs is { } scheduledFor)
            Time(reply, JsonNames.ScheduledFor, scheduledFor, fields);
        WriteRelatives(reply, job, fields);
        Text(reply, JsonNames.Group, job.Group, fields);
        Flag(reply, JsonNames.HoldsGroup, job.HoldsGroup, fields);
        Text(reply, JsonNames.UniqueKey, job.UniqueKey, fields);
        if (withContent && !isHidden)
            WritePayload(reply, job, fields);
        Json(reply, JsonNames.Result, job.Result, fields);
        Json(reply, JsonNames.Progress, job.Progress, fields);
        Json(reply, JsonNames.ResumeState, job.ResumeState, fields);
        Text(reply, JsonNames.Error, job.Error, fields);
        Flag(reply, JsonNames.CancelRequested, job.CancelRequested, fields);
        if (Wants(fields, JsonNames.Attempts) && !TryWriteAttempts(reply, job))
            return false;
        if (
            !job.Limits.IsEmpty
            && Wants(fields, JsonNames.Limits)
            && !TryWriteStrings(reply, JsonNames.Limits, job.Limits, isMap: false)
        )
            return false;
        if (
            job.DependencyCount > 0
            && !TryWriteDependencies(reply, job.Dependencies, job.DependencyCount, caller?.ReadsPayloads != false)
        )
            return false;
        return TryWriteDependents(reply, shard, job);
    }

    /// <summary>
    /// Removes the result, the resume state, a unique key that <c>uniqueBy</c> may have derived, and Hangfire's job parameters.
    /// </summary>
    private static void Hide(ReplyWriter reply, scoped ref JobView job)
    {
        reply.Member("payloadHidden"u8, true);
        job.Result = default;
        job.ResumeState = default;
        if (JobFilter.MayBeDerivedKey(job.UniqueKey))
            job.UniqueKey = default;
        // The Hangfire adapter keeps them in the progress, because a success clears the resume state.
        ReadOnlySpan<byte> start = "{\"attempt\":"u8;
        if (
            job.Progress.StartsWith(start)
            && job.Progress[start.Length..].TrimStart("0123456789"u8).StartsWith(",\"parameters\":{"u8)
        )
            job.Progress = default;
    }

    /// <summary>
    /// Writes a job's content fields, such as its type, tags and headers, and its SQS attributes. Strings are written only if
    /// they are set. Lists and maps are written if <paramref name="withLists"/> is true, even if they are empty. Headers and
    /// attributes are omitted if <paramref name="isHidden"/> is true.
    /// </summary>
    private static bool TryWriteContent(
        ReplyWriter reply,
        scoped ref JobView job,
        JobFields? fields,
        bool withLists,
        bool isHidden
    )
    {
        byte[]? attributes = isHidden ? null : StoredMessageAttributes.Extract(ref job);
        ReadOnlySpan<byte> hiddenHeader = attributes is null ? default : StoredMessageAttributes.HeaderUtf8;
        ReadOnlySpan<byte> content = job.Content;
        foreach (ContentField field in ContentField.All)
        {
            JsonName name = JsonNames.Of(field);
            bool isText = field.Kind == ContentKind.Text;
            if (!Wants(fields, name) || (!isText && !withLists) || (isHidden && field == ContentField.Headers))
                continue;
            if (isText)
                Text(reply, name, JobContent.FindText(content, field), fields);
            else if (
                !TryWriteStrings(reply, name, JobContent.Find(content, field), isMap: field.Kind == ContentKind.Map, hiddenHeader)
            )
                return false;
        }

        Json(reply, JsonNames.Attributes, attributes, fields);
        return true;
    }

    private static void WritePayload(ReplyWriter reply, scoped in JobView job, JobFields? fields)
    {
        if (job.PayloadKind == PayloadKind.Bytes)
        {
            if (job.HasPayload && Wants(fields, JsonNames.PayloadBase64))
            {
                reply.Name(reply.Format == BodyFormat.Json ? JsonNames.PayloadBase64 : JsonNames.PayloadBytes);
                reply.Bytes(job.Payload);
            }

            Text(reply, JsonNames.ContentType, job.ContentType, fields);
            return;
        }

        // The job has a payload that is not available here, so write none. The state machine omits a large payload from the
        // result of a command that modifies a job.
        if (job.PayloadKind != PayloadKind.None && !job.HasPayload)
            return;
        ReadOnlySpan<byte> json = job.HasPayload ? job.Payload : "null"u8;
        Json(reply, JsonNames.Payload, json, fields);
        if (fields?.Has(JsonNames.PayloadPreview) == true)
            Text(reply, JsonNames.PayloadPreview, TextRules.Truncate(json, JobFields.PreviewBytes));
    }

    private static bool TryWriteStrings(
        ReplyWriter reply,
        JsonName name,
        ReadOnlySpan<byte> encoded,
        bool isMap,
        ReadOnlySpan<byte> hidden = default
    )
    {
        reply.Name(name);
        if (isMap)
            reply.BeginObject();
        else
            reply.BeginArray();
        var reader = new MessagePackReader(encoded);
        int count = 0;
        if (!encoded.IsEmpty && !(isMap ? reader.TryReadMapHeader(out count) : reader.TryReadArrayHeader(out count)))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadString(out ReadOnlySpan<byte> text))
                return false;
            if (isMap)
            {
                ReadOnlySpan<byte> key = text;
                if (!reader.TryReadString(out text))
                    return false;
                if (!hidden.IsEmpty && key.SequenceEqual(hidden))
                    continue;
                reply.Name(key);
            }

            reply.Value(text);
        }

        if (isMap)
            reply.EndObject();
        else
            reply.EndArray();
        return true;
    }

    private static bool TryWriteAttempts(ReplyWriter reply, scoped in JobView job)
    {
        reply.Name(JsonNames.Attempts);
        reply.BeginArray();
        MessagePackReader attempts = job.Attempts;
        for (int i = 0; i < job.AttemptCount; i++)
        {
            if (!AttemptView.TryRead(ref attempts, out AttemptView attempt))
                return false;
            WriteAttempt(reply, attempt);
        }

        reply.EndArray();
        return true;
    }

    /// <summary>
    /// Writes one page of a job's dependencies, as encoded by <see cref="JobStore.TryWriteDependencies"/>, with a cursor if more
    /// follow. <paramref name="first"/> is the position of the page's first dependency in the full list.
    /// </summary>
    public static bool TryWriteDependencyPage(ReplyWriter reply, ReadOnlySpan<byte> page, int first, bool withResults)
    {
        var reader = new MessagePackReader(page);
        if (
            !(
                reader.TryReadRecordHeader(2, out _)
                & reader.TryReadInt32(out int total)
                & reader.TryReadArrayHeader(out int count)
            )
        )
            return false;
        reply.BeginObject();
        if (!TryWriteDependencies(reply, reader, count, withResults))
            return false;
        if (first + count < total)
            reply.Member("next"u8, (first + count).ToString(System.Globalization.CultureInfo.InvariantCulture));
        reply.EndObject();
        return true;
    }

    private static bool TryWriteDependencies(ReplyWriter reply, MessagePackReader rows, int count, bool withResults)
    {
        reply.Name(JsonNames.Dependencies);
        reply.BeginArray();
        for (int i = 0; i < count; i++)
        {
            if (!DependencyRow.TryRead(ref rows, out DependencyRow row))
                return false;
            reply.BeginObject();
            WriteId(reply, row.Id);
            if (row.State is { } state)
            {
                reply.Name(JsonNames.State);
                reply.Value(JsonNames.Of(state));
            }

            if (row.IsOpen)
            {
                reply.Name(JsonNames.Open);
                reply.Value(true);
            }

            if (row.Reason != JobReason.None)
                reply.Member("reason"u8, row.Reason.Text());
            Text(reply, JsonNames.Error, row.Error);
            Json(reply, JsonNames.Result, withResults ? row.Result : default, fields: null);
            if (row.IsResultOmitted && (withResults || row.State != JobState.Succeeded))
            {
                reply.Name(JsonNames.ResultOmitted);
                reply.Value(true);
            }

            reply.EndObject();
        }

        reply.EndArray();
        return true;
    }

    private static bool TryWriteDependents(ReplyWriter reply, ShardId shard, scoped in JobView job)
    {
        if (job.DependentCount == 0)
            return true;
        reply.Name(JsonNames.Dependents);
        reply.BeginArray();
        Span<byte> text = stackalloc byte[JobId.TextLength];
        MessagePackReader rows = job.Dependents;
        for (int i = 0; i < job.DependentCount; i++)
        {
            if (!DependentRow.TryRead(ref rows, out DependentRow row))
                return false;
            new JobId(row.Sequence, shard, row.Slot).Format(text);
            reply.Value(text);
        }

        reply.EndArray();
        return true;
    }

    private static void WriteAttempt(ReplyWriter reply, scoped in AttemptView attempt)
    {
        reply.BeginObject();
        Number(reply, JsonNames.Attempt, attempt.Attempt);
        Text(reply, JsonNames.Worker, attempt.Worker);
        Time(reply, JsonNames.StartedAt, attempt.StartedAtMs);
        if (attempt.EndedAtMs is { } ended)
            Time(reply, JsonNames.EndedAt, ended);
        reply.Name(JsonNames.Outcome);
        reply.Value(JsonNames.Of(attempt.Outcome));
        bool isRelease = attempt.Outcome == AttemptOutcome.Released;
        Text(reply, isRelease ? JsonNames.Reason : JsonNames.Error, attempt.Error);
        if (isRelease)
            reply.Member("count"u8, attempt.Count);
        reply.EndObject();
    }

    private static void WriteRelatives(ReplyWriter reply, scoped in JobView job, JobFields? fields)
    {
        if (job.Parent is { } parent)
            Id(reply, JsonNames.Parent, parent, fields);
        if (job.Predecessor is { } predecessor)
            Id(reply, JsonNames.Predecessor, predecessor, fields);
        if (Wants(fields, JsonNames.Origin))
            Reference(reply, JsonNames.Origin, job.Origin);
        if (Wants(fields, JsonNames.MovedTo))
            Reference(reply, JsonNames.MovedTo, job.MovedTo);
    }

    private static void Reference(ReplyWriter reply, JsonName name, scoped in JobReference job)
    {
        if (job.IsNone)
            return;
        reply.Name(name);
        reply.BeginObject();
        WriteId(reply, job.Id);
        Text(reply, JsonNames.Queue, job.Queue);
        reply.EndObject();
    }

    /// <summary>
    /// If the client requested this member, writes its name and returns true. The caller must then write the value.
    /// </summary>
    private static bool TryName(ReplyWriter reply, JsonName name, JobFields? fields)
    {
        if (!Wants(fields, name))
            return false;
        reply.Name(name);
        return true;
    }

    private static void Text(ReplyWriter reply, JsonName name, ReadOnlySpan<byte> text, JobFields? fields = null)
    {
        if (!text.IsEmpty && TryName(reply, name, fields))
            reply.Value(text);
    }

    private static void Id(ReplyWriter reply, JsonName name, in JobId id, JobFields? fields)
    {
        Span<byte> text = stackalloc byte[JobId.TextLength];
        id.Format(text);
        Text(reply, name, text, fields);
    }

    private static void Flag(ReplyWriter reply, JsonName name, bool isSet, JobFields? fields)
    {
        if (isSet && TryName(reply, name, fields))
            reply.Value(true);
    }

    private static void Json(ReplyWriter reply, JsonName name, ReadOnlySpan<byte> json, JobFields? fields)
    {
        if (!json.IsEmpty && TryName(reply, name, fields))
            reply.JsonText(json);
    }

    private static void Number(ReplyWriter reply, JsonName name, long number, JobFields? fields = null)
    {
        if (TryName(reply, name, fields))
            reply.Value(number);
    }

    private static void Time(ReplyWriter reply, JsonName name, long unixMs, JobFields? fields = null)
    {
        if (TryName(reply, name, fields))
            reply.Time(unixMs);
    }

    private static void WriteMessages(ReplyWriter reply, scoped in JobView job, JobFields? fields)
    {
        if (job.UnreadMessages > 0)
            Number(reply, JsonNames.UnreadMessages, job.UnreadMessages, fields);
        if (job.AwaitMessage is not { } message || !TryName(reply, JsonNames.AwaitMessage, fields))
            return;
        reply.BeginObject();
        reply.Member("name"u8, message.Name);
        reply.Member("index"u8, message.Index);
        reply.EndObject();
    }
}
