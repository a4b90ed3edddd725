using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Moving jobs that are not leased to another queue. A moved job is a new job (new id, attempt 0, <c>origin</c> set), and the old
/// job is cancelled with <c>movedTo</c> set.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>
    /// Enqueues a job that was moved from another shard. To preserve the order of moved jobs, the message is rejected if the one
    /// before it, <paramref name="predecessor"/>, has not arrived yet.
    /// </summary>
    public string ReceiveMoved(ModelMove move, (Int128 Key, Int128 Body)? key, Int128? predecessor)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (predecessor is { } before && !_receipts.ContainsKey(before) && !IsConfirmed(before))
            return Head(ResultCode.WrongState);
        string reference = InsertMoved(move);
        if (key is { } given)
            Received.Add((given.Key, Now));
        Coverage.Add("jobs moved from another shard");
        return Accept(key, Rows([reference]));
    }

    /// <summary>
    /// Moves a job. A job stays if it has dependencies or dependents, or waits to be completed by its id.
    /// </summary>
    private SkipReason? TryMove(ModelOperation operation, ModelJob job)
    {
        bool movesBack = operation.Action == BulkAction.MoveBack && job.DiedIn.Count > 0;
        string? to = movesBack ? job.Origin!.Split(" in ")[1] : operation.To;
        if (to is null || operation.IsStopped)
            return operation.IsStopped ? SkipReason.Stopped : SkipReason.NoTarget;
        if (operation.Action == BulkAction.MoveBack && operation.Caller?.MayUse(to) == false)
            return SkipReason.Forbidden;
        if (ModelSkips.OfMove(job, to, Gates) is { } tie)
            return tie;
        if (Settings.Shards == 0)
            return SkipReason.NoTarget;
        if (IsOwn(to) && Queue(to) is null && _queues.Count >= Settings.MaxQueues)
            return SkipReason.TooManyQueues;
        if (ExceededQuota([to], anyShard: true) is not null)
            return SkipReason.QuotaExceeded;
        long runAt = job.State == JobState.Dead ? Now : job.RunAt;
        var move = new ModelMove(
            to,
            ViewText.Reference(job.Sequence, job.Queue.Name)!,
            PlainJob.CopyOf(job, Gates) with
            {
                RunAtMs = runAt,
            },
            HasJoinedGroup: job.HasGroupSlot || job.GroupWaitPosition != 0
        );
        if (!job.State.IsFinished())
            Finish(job, JobState.Cancelled, JobReason.None);
        job.TargetQueue = to;
        RetainAs(job, JobState.Cancelled, Retention.TimeAfterAttention(job), movedTo: null);
        job.HasMoved = true;
        _finishedIn = job.Queue;
        if (IsOwn(to))
            job.MovedTo = InsertMoved(move);
        else
            Send(ShardOf(to), (job, move));
        if (!IsOwn(to))
            operation.LastMessage = Sent[^1];
        return null;
    }

    /// <summary>Creates the moved job in its target queue, regardless of that queue's limits.</summary>
    private string InsertMoved(ModelMove move)
    {
        ArgumentNullException.ThrowIfNull(move);
        ModelQueue queue = Queue(move.Queue) ?? AddQueue(move.Queue);
        ModelJob created = CreateCopy(queue, move.Job);
        created.Origin = move.Origin;
        Coverage.AddLongJob(created, "move");
        if (move.HasJoinedGroup && created.Group is not null && created.RunAt > Now)
        {
            created.JoinedGroupEarlyAt = Now;
            Groups.TryEnter(created, Now);
            OnJobChanged(created);
        }

        return ViewText.Reference(created.Sequence, move.Queue)!;
    }
}
