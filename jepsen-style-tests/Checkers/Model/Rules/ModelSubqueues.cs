namespace RaftQueue.Checkers.Model;

/// <summary>
/// Fairness between groups. Of a group's ready jobs with the same priority and limits (a subqueue), only the first has a place in
/// the delivery order. When it is leased, the next one goes to the end of that order.
/// </summary>
internal sealed class ModelSubqueues(JobModel model)
{
    /// <summary>Adds a job that has become ready to its subqueue. Returns false if it belongs in none.</summary>
    public bool TryEnter(ModelJob job)
    {
        if (job.AnyGroup is null)
            return false;
        job.SubqueueKey = (job.AnyGroup, job.Priority, string.Join('\n', job.Limits));
        if (!job.Queue.Subqueues.TryGetValue(job.SubqueueKey.Value, out List<ModelJob>? subqueue))
            job.Queue.Subqueues[job.SubqueueKey.Value] = subqueue = [];
        subqueue.Add(job);
        job.WasInBacklog = subqueue.Count > 1;
        if (job.WasInBacklog)
            model.Coverage.Add("jobs that waited for their group's turn");
        else
            TakePlace(job, ++job.Queue.LastTurn, job.RunAt < model.Now ? model.Now : null, before: null);
        return true;
    }

    /// <summary>
    /// Removes a job from its subqueue. If it was the first, the next job goes to the end of the delivery order if the group has
    /// used its turn, and otherwise takes the job's place.
    /// </summary>
    public void Leave(ModelJob job, bool usesTurn)
    {
        if (job.SubqueueKey is not { } key)
            return;
        List<ModelJob> subqueue = job.Queue.Subqueues[key];
        if (subqueue is [var first, var next, ..] && first == job)
        {
            if (usesTurn)
                TakePlace(next, ++job.Queue.LastTurn, model.Now, before: null);
            else
                TakePlace(next, job.Turn, job.GotPlaceAt, before: job);
        }

        subqueue.Remove(job);
        if (subqueue.Count == 0)
            job.Queue.Subqueues.Remove(key);
        (job.SubqueueKey, job.GotPlaceAt, job.WasInBacklog) = (null, null, false);
    }

    private void TakePlace(ModelJob job, long turn, long? gotPlaceAt, ModelJob? before)
    {
        (job.Turn, job.GotPlaceAt) = (turn, gotPlaceAt);
        if (job.Limits.Count > 0)
            model.EnterLimited(job, turn);
        else if (before is null)
            job.Queue.Ready[job.Priority].AddLast(job.ListNode);
        else
            job.Queue.Ready[job.Priority].AddBefore(before.ListNode, job.ListNode);
    }

    /// <summary>Returns whether the next job that has limits is delivered before the next job that has none.</summary>
    public static bool GoesFirst(ModelJob limited, ModelJob plain)
    {
        if (limited.Priority != plain.Priority)
            return limited.Priority > plain.Priority;
        if (limited.WasRequeued != plain.WasRequeued)
            return limited.WasRequeued;
        if (plain.SubqueueKey is not null)
            return limited.LimitedEntry!.Value.Turn < plain.Turn;
        return limited.GotPlaceAt is { } at
            ? at < plain.RunAt
            : (limited.RunAt, limited.Sequence).CompareTo((plain.RunAt, plain.Sequence)) < 0;
    }
}
