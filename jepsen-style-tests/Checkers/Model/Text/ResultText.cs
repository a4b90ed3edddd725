using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Formats encoded command results as text that the reference model also produces, so that the two can be compared.
/// </summary>
public static class ResultText
{
    public static string Of(
        CommandType type,
        bool single,
        ReadOnlySpan<byte> encoded,
        List<JobId>? ids = null,
        List<LeaseToken>? tokens = null
    )
    {
        Require.Readable(CommandResultReader.TryRead(encoded, out CommandResultReader result));
        string head = Head(result.Code, result.Replayed, result.Index.Value);
        // Triggering a recurring schedule manually returns the same result format as enqueuing a single job.
        if (type == CommandType.RunSchedule)
            (type, single) = (CommandType.Enqueue, true);
        Require.Readable(result.Body.TryReadRaw(out ReadOnlySpan<byte> encodedBody));
        var body = new MessagePackReader(encodedBody);
        var rows = new List<string>();
        int rest = 0;
        if (body.TryReadNil())
            return head;

        if (type == CommandType.BackfillSchedule)
            return $"{head}\n  {Backfilled(body, ids)}";
        if (type is CommandType.SendMessage or CommandType.CancelTree or CommandType.CancelEvents)
            return $"{head}\n  {OfMessageOrTree(type, ref body)}";
        if (
            type is CommandType.Cancel or CommandType.Retry or CommandType.Change or CommandType.Complete
            || type is CommandType.Purge or CommandType.Redrive or CommandType.Bulk
            || (type == CommandType.Enqueue && single && result.Code == ResultCode.Ok)
        )
        {
            rows.Add(One(type, ref body, ids));
        }
        else if (type is CommandType.PutQueue or CommandType.Pause or CommandType.Resume)
        {
            Require.Readable(body.TryReadRecordHeader(2, out rest));
            Require.Readable(body.TryReadBool(out bool created));
            Require.Readable(QueueView.TryRead(ref body, out QueueView queue));
            rows.Add($"{created} {ViewText.Of(queue)}");
        }
        else if (type is CommandType.DeadLetter or CommandType.MovedJob)
        {
            Require.Readable(JobReference.TryRead(ref body, out JobReference letter));
            ids?.Add(letter.Id);
            rows.Add(ViewText.Reference(letter.Id.Sequence, ViewText.Text(letter.Queue))!);
        }
        else if (type == CommandType.CreateToken)
        {
            rows.Add(Secret(ref body));
        }
        else if (type is CommandType.PutLimit or CommandType.PutQuota)
        {
            Require.Readable(body.TryReadRecordHeader(2, out rest));
            rows.Add(type == CommandType.PutLimit ? Limit(ref body) : QuotaAfterPut(ref body));
        }
        else if (type is CommandType.PutSchedule or CommandType.PauseSchedule or CommandType.ResumeSchedule)
        {
            Require.Readable(type != CommandType.PutSchedule || body.TryReadRecordHeader(2, out rest));
            rows.Add(Schedule(type, ref body));
        }
        else
        {
            Require.Readable(body.TryReadRecordHeader(1, out rest) & body.TryReadArrayHeader(out int count));
            for (int i = 0; i < count; i++)
                rows.Add(Row(type, result.Code, ref body, ids, tokens));
        }

        Require.Readable(body.TryEndRecord(rest) && body.IsAtEnd);
        return head + string.Concat(rows.Select(row => "\n  " + row));
    }

    private static string QuotaAfterPut(ref MessagePackReader body)
    {
        Require.Readable(body.TryReadBool(out bool created));
        return $"{created} {Quota.Read(ref body)}";
    }

    public static string Head(ResultCode code, bool replayed, long index) => $"{code}{(replayed ? " replayed" : "")} at {index}";

    public static string Enqueued(ulong sequence, JobState state, bool created, bool? replaced) =>
        $"{sequence} {state} {(created ? "created" : "duplicate")} replaced:{replaced}";

    public static string Sent(ulong sequence, int index, bool isDuplicate) =>
        $"message {index} of {sequence}{(isDuplicate ? " duplicate" : "")}";

    public static string Backfilled(long tag, IEnumerable<(long Time, ulong Sequence)> jobs) =>
        $"tag {tag} {string.Join(' ', jobs.Select(job => $"{job.Time}:{job.Sequence}"))}";

    public static string Limit(bool isNew, string name, Limit limit, long running) => $"{isNew} {name} {limit} running {running}";

    /// <summary>Formats the response to an accepted purge, redrive or bulk change.</summary>
    public static string Accepted(ulong operation) => $"operation {operation}";

    /// <summary>Formats the progress of a purge, redrive or bulk change.</summary>
    public static string Operation(OperationView view) =>
        $"{(view.Done ? "done" : "running")} {view.Matched}/{view.Changed}/{view.Skipped}"
        + string.Concat((view.SkippedBy ?? []).Select(one => $" {one.Reason}={one.Jobs}"));

    /// <summary>
    /// Returns the operation id from the result of an accepted purge, redrive or bulk change, or null for any other result.
    /// </summary>
    public static OperationId? OperationOf(CommandType type, ReadOnlySpan<byte> encoded)
    {
        if (type is not (CommandType.Purge or CommandType.Redrive or CommandType.Bulk))
            return null;
        Require.Readable(CommandResultReader.TryRead(encoded, out CommandResultReader result));
        return result.Code == ResultCode.Ok && OperationRow.TryRead(ref result.Body, out OperationRow row)
            ? new OperationId(row.Number, new Primitives.ShardId(0), row.Slot)
            : null;
    }

    private static string Secret(ref MessagePackReader body)
    {
        AccessToken? token = AccessToken.Read(ref body);
        Require.Readable(token is not null);
        return AccessText.Of(token!);
    }

    private static string Limit(ref MessagePackReader body)
    {
        Require.Readable(body.TryReadBool(out bool isNew));
        Require.Readable(LimitView.TryRead(ref body, out LimitView limit));
        return Limit(isNew, ViewText.Text(limit.Name)!, limit.Limit, limit.Running);
    }

    private static string Schedule(CommandType type, ref MessagePackReader body)
    {
        string created = "";
        if (type == CommandType.PutSchedule)
        {
            Require.Readable(body.TryReadBool(out bool isNew));
            created = $"{isNew} ";
        }

        Require.Readable(ScheduleView.TryRead(ref body, out ScheduleView schedule));
        return created + ViewText.Of(schedule);
    }

    private static string Backfilled(MessagePackReader body, List<JobId>? ids)
    {
        BackfillView? view = BackfillView.Read(body);
        Require.Readable(view is not null);
        ids?.AddRange(view!.Jobs.Select(job => new JobId(job.Sequence, new Primitives.ShardId(0), job.Slot)));
        return Backfilled(view!.Tag, view.Jobs.Select(job => (job.TimeMs, job.Sequence)));
    }

    private static string One(CommandType type, ref MessagePackReader body, List<JobId>? ids)
    {
        if (type is CommandType.Purge or CommandType.Redrive or CommandType.Bulk)
        {
            Require.Readable(OperationRow.TryRead(ref body, out OperationRow operation));
            return Accepted(operation.Number);
        }

        if (type is CommandType.Cancel or CommandType.Retry or CommandType.Change or CommandType.Complete)
        {
            Require.Readable(JobView.TryRead(ref body, out JobView job));
            return ViewText.Of(job).ToString();
        }

        Require.Readable(SingleEnqueueView.TryRead(ref body, out SingleEnqueueView view));
        Require.Readable(view.Created != view.Duplicate);
        ids?.Add(new JobId(view.Job.Sequence, new Primitives.ShardId(0), view.Job.Slot));
        return $"{Enqueued(view.Job.Sequence, view.Job.State, view.Created, view.Replaced)} {ViewText.Of(view.Job)}";
    }

    private static string Row(
        CommandType type,
        ResultCode code,
        ref MessagePackReader body,
        List<JobId>? ids,
        List<LeaseToken>? tokens
    )
    {
        switch (type)
        {
            case CommandType.Enqueue when code == ResultCode.Ok:
                Require.Readable(EnqueueRow.TryRead(ref body, out EnqueueRow row));
                Require.Readable(row.Created != row.Duplicate);
                ids?.Add(new JobId(row.Sequence, new Primitives.ShardId(0), row.Slot));
                return Enqueued(row.Sequence, row.State, row.Created, row.Replaced);
            case CommandType.Enqueue:
                Require.Readable(RejectionRow.TryRead(ref body, out RejectionRow rejection));
                return $"{rejection.JobIndex} {rejection.Code} {rejection.HolderSequence}";
            case CommandType.Lease:
                Require.Readable(GrantView.TryRead(ref body, out GrantView grant));
                tokens?.Add(
                    new LeaseToken(new JobId(grant.Job.Sequence, new Primitives.ShardId(0), grant.Job.Slot), grant.Fence)
                );
                return $"{grant.Fence} {grant.ExpiresAtMs} {grant.RemainingMs} {ViewText.Of(grant.Job)}";
            case CommandType.HoldDependencies:
                Require.Readable(body.TryReadInt32(out int missing));
                return $"{missing}";
            case CommandType.Extend:
                Require.Readable(ExtendRow.TryRead(ref body, out ExtendRow extend));
                return extend.ToString();
            default:
                Require.Readable(LeaseVerbRow.TryRead(ref body, out LeaseVerbRow token));
                return Token(token, ids);
        }
    }

    private static string Token(LeaseVerbRow token, List<JobId>? ids)
    {
        if (token.Status is LeaseVerbStatus.Rejected or LeaseVerbStatus.Deferred)
            return $"{token.Status} {token.Rejection} {token.Rejected}";
        if (token.FollowUps is null)
            return token.Status.ToString();
        var numbers = new List<string>();
        foreach (string? id in token.FollowUps)
        {
            JobId job = default;
            Require.Readable(id is null || JobId.TryParse(Encoding.ASCII.GetBytes(id), out job));
            if (id is not null)
                ids?.Add(job);
            numbers.Add(id is null ? "-" : $"{job.Sequence}");
        }

        return $"{token.Status} then {string.Join(',', numbers)}";
    }

    private static string OfMessageOrTree(CommandType type, ref MessagePackReader body)
    {
        if (type == CommandType.CancelTree)
            return One(CommandType.Bulk, ref body, ids: null);
        if (type == CommandType.CancelEvents && body.TryReadBinary(out ReadOnlySpan<byte> counts))
            return Convert.ToHexString(counts);
        Require.Readable(SentMessageRow.TryRead(ref body, out SentMessageRow row));
        return Sent(row.Sequence, row.Index, row.IsDuplicate);
    }
}
