using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Records the response to a call in its history entry.</summary>
internal static class ClientResponses
{
    public static void Record(Operation operation, in CommandOutcome outcome)
    {
        operation.End = outcome.Kind switch
        {
            OutcomeKind.Applied => OperationEnd.Applied,
            OutcomeKind.NotApplied => OperationEnd.NotApplied,
            _ => OperationEnd.Info,
        };
        foreach (Operation row in operation.Rows)
            row.End = operation.End;
        if (outcome.Kind == OutcomeKind.NotApplied)
            operation.Rejection = outcome.Reason.ToString();
        else if (outcome.Kind == OutcomeKind.Applied && outcome.Code is not (ResultCode.Ok or ResultCode.Empty))
            operation.Rejection = outcome.Code.ToString();
        if (outcome.Kind != OutcomeKind.Applied)
            return;
        operation.Code = outcome.Code;
        operation.Index = outcome.Index;
        operation.Shard = outcome.Shard;
        foreach (Operation row in operation.Rows)
            (row.Code, row.Index) = (outcome.Code, outcome.Index);
        if (outcome.Result.IsEmpty)
            return;
        Require.Readable(CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result));
        operation.Replayed = result.Replayed;
        foreach (Operation row in operation.Rows)
            row.Replayed = result.Replayed;
        operation.Response = ResultText.Of(
            TypeOf(operation.Kind),
            operation.Jobs.Count == 1 && !operation.IsList,
            outcome.Result.Span
        );
        if (outcome.Code == ResultCode.Ok)
            RecordBody(operation, outcome, result.Body);
    }

    /// <summary>Records the body of a successful result, whose format depends on the kind of operation.</summary>
    private static void RecordBody(Operation operation, in CommandOutcome outcome, MessagePackReader body)
    {
        switch (operation.Kind)
        {
            case OperationKind.Enqueue:
                RecordJobs(operation, ref body);
                break;
            case OperationKind.Lease:
                operation.Grants = Grants(outcome.Shard, body);
                break;
            case var _ when operation.Rows.Count > 0:
                RecordRows(operation, ref body);
                break;
            case OperationKind.Extend:
                Require.Readable(body.TryOpenRows(out _));
                Require.Readable(ExtendRow.TryRead(ref body, out ExtendRow extended));
                operation.Status = extended.Status;
                operation.ExpiresAtMs = extended.ExpiresAtMs;
                break;
            case OperationKind.PutSchedule or OperationKind.PauseSchedule or OperationKind.ResumeSchedule:
                bool isPut = operation.Kind == OperationKind.PutSchedule;
                Require.Readable(!isPut || (body.TryReadRecordHeader(2, out _) && body.TryReadBool(out _)));
                Require.Readable(ScheduleView.TryRead(ref body, out ScheduleView schedule));
                operation.SeenSchedule = SeenSchedule.Of(schedule);
                break;
            case OperationKind.Cancel
            or OperationKind.Retry
            or OperationKind.Change
            or OperationKind.Complete
            or OperationKind.PutQueue
            or OperationKind.Pause
            or OperationKind.Resume
            or OperationKind.DeleteQueue
            or OperationKind.PutLimit:
            case var _ when operation.Schedule is not null:
                break;
            case OperationKind.Purge or OperationKind.Redrive or OperationKind.Bulk:
                operation.Operated = ResultText.OperationOf(TypeOf(operation.Kind), outcome.Result.Span)!.Value with
                {
                    Shard = outcome.Shard,
                };
                break;
            default:
                Require.Readable(body.TryOpenRows(out _));
                RecordEnding(operation, ref body);
                break;
        }
    }

    public static void Record(Operation operation, in ReadOutcome outcome)
    {
        operation.End = outcome.Decided ? OperationEnd.Applied : OperationEnd.NotApplied;
        if (!outcome.Decided)
            operation.Rejection = "ReadUndecided";
        operation.Index = outcome.Index;
        operation.Response = "";
        if (!outcome.Decided || !outcome.Found)
            return;
        if (operation.Kind == OperationKind.Read)
        {
            operation.Found = JobSnapshot.Read(outcome.Result.Span, out string text);
            operation.Response = text;
            return;
        }

        var reader = new MessagePackReader(outcome.Result.Span);
        if (operation.Kind == OperationKind.ReadOperation)
        {
            Require.Readable(OperationView.TryRead(ref reader, out OperationView view));
            operation.Response = ResultText.Operation(view);
            return;
        }

        var queues = new List<string>();
        var names = new List<string>();
        while (!reader.IsAtEnd)
        {
            Require.Readable(QueueView.TryRead(ref reader, out QueueView view));
            queues.Add(ViewText.Of(view));
            names.Add(Encoding.UTF8.GetString(view.Name));
        }

        operation.Names = names;

        operation.Response = string.Join('\n', queues);
    }

    public static CommandType TypeOf(OperationKind kind) =>
        kind switch
        {
            OperationKind.Enqueue => CommandType.Enqueue,
            OperationKind.Lease => CommandType.Lease,
            OperationKind.Ack => CommandType.Ack,
            OperationKind.Nack => CommandType.Nack,
            OperationKind.Extend => CommandType.Extend,
            OperationKind.Release => CommandType.Release,
            OperationKind.Reschedule => CommandType.Reschedule,
            OperationKind.Cancel => CommandType.Cancel,
            OperationKind.PutQueue => CommandType.PutQueue,
            OperationKind.Purge => CommandType.Purge,
            OperationKind.Redrive => CommandType.Redrive,
            OperationKind.Retry => CommandType.Retry,
            OperationKind.Change => CommandType.Change,
            OperationKind.Complete => CommandType.Complete,
            OperationKind.Bulk => CommandType.Bulk,
            OperationKind.Pause => CommandType.Pause,
            OperationKind.Resume => CommandType.Resume,
            OperationKind.DeleteQueue => CommandType.DeleteQueue,
            OperationKind.PutLimit => CommandType.PutLimit,
            OperationKind.PutSchedule => CommandType.PutSchedule,
            OperationKind.DeleteSchedule => CommandType.DeleteSchedule,
            OperationKind.PauseSchedule => CommandType.PauseSchedule,
            OperationKind.ResumeSchedule => CommandType.ResumeSchedule,
            OperationKind.RunSchedule => CommandType.RunSchedule,
            OperationKind.BackfillSchedule => CommandType.BackfillSchedule,
            _ => CommandType.None,
        };

    private static void RecordRows(Operation operation, ref MessagePackReader body)
    {
        Require.Readable(body.TryOpenRows(out int count) && count == operation.Rows.Count);
        foreach (Operation row in operation.Rows)
        {
            if (operation.Kind == OperationKind.Extend)
            {
                Require.Readable(ExtendRow.TryRead(ref body, out ExtendRow extended));
                (row.Status, row.ExpiresAtMs) = (extended.Status, extended.ExpiresAtMs);
                continue;
            }

            RecordEnding(row, ref body);
        }
    }

    private static void RecordEnding(Operation call, ref MessagePackReader body)
    {
        Require.Readable(LeaseVerbRow.TryRead(ref body, out LeaseVerbRow row));
        call.Status = row.Status;
        call.FollowUpIds = [.. (row.FollowUps ?? []).Select(ParseId)];
    }

    private static JobId? ParseId(string? text)
    {
        if (text is null)
            return null;
        Require.Readable(JobId.TryParse(Encoding.UTF8.GetBytes(text), out JobId id));
        return id;
    }

    private static void RecordJobs(Operation operation, ref MessagePackReader body)
    {
        if (operation.Jobs.Count == 1 && !operation.IsList)
        {
            Require.Readable(SingleEnqueueView.TryRead(ref body, out SingleEnqueueView one));
            Record(operation.Jobs[0], new JobId(one.Job.Sequence, operation.Shard, one.Job.Slot), one.Created, one.Replaced);
            return;
        }

        Require.Readable(body.TryOpenRows(out int count) && count == operation.Jobs.Count);
        foreach (RequestedJob asked in operation.Jobs)
        {
            Require.Readable(EnqueueRow.TryRead(ref body, out EnqueueRow row));
            Record(asked, new JobId(row.Sequence, operation.Shard, row.Slot), row.Created, row.Replaced);
        }
    }

    private static void Record(RequestedJob asked, JobId job, bool created, bool? replaced)
    {
        asked.Job = job;
        asked.Created = created;
        asked.Replaced = replaced;
    }

    private static List<Grant> Grants(ShardId shard, MessagePackReader body)
    {
        var grants = new List<Grant>();
        Require.Readable(body.TryOpenRows(out int count));
        for (int i = 0; i < count; i++)
        {
            Require.Readable(GrantView.TryRead(ref body, out GrantView grant));
            grants.Add(
                new Grant(
                    new JobId(grant.Job.Sequence, shard, grant.Job.Slot),
                    grant.Fence,
                    Encoding.UTF8.GetString(grant.Job.Queue),
                    ViewText.PayloadText(grant.Job.PayloadKind, grant.Job.Payload),
                    grant.Job.RunAtMs,
                    grant.Job.Attempt,
                    grant.Job.Version,
                    grant.ExpiresAtMs,
                    grant.RemainingMs
                )
                {
                    Group = ViewText.Text(grant.Job.Group),
                    Failures = grant.Job.Failures,
                    ResumeState = RequestedResume.Text(grant.Job.ResumeState),
                    Dependencies = Dependencies(grant.Job),
                }
            );
        }

        return grants;
    }

    private static SeenDependency[] Dependencies(JobView job)
    {
        var seen = new SeenDependency[job.DependencyCount];
        for (int i = 0; i < seen.Length; i++)
        {
            Require.Readable(DependencyRow.TryRead(ref job.Dependencies, out DependencyRow row));
            seen[i] = new SeenDependency(row.Id, row.State, ViewText.Text(row.Result));
        }

        return seen;
    }
}
