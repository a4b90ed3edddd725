using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>"move: unleased jobs. A moved job is a new job (new id, attempt 0, origin), the old one is cancelled with movedTo."</summary>
public sealed partial class JobModel
{
    /// <summary>A job that was moved in another shard goes on here, unless it has overtaken its predecessor.</summary>
    public string TakeMoved(ModelMove move, (Int128 Key, Int128 Body)? key, Int128? predecessor)
    {
        Last = new ModelEffect();
        if (Known(key, out string known, finishes: true)) return known;
        if (predecessor is { } before && !_receipts.ContainsKey(before)) return Head(ResultCode.WrongState);
        string place = TakeIn(move);
        if (key is { } given) Received.Add((given.Key, Now));
        Steered.Add("moved jobs of another shard");
        return Accept(key, Rows([place]));
    }

    /// <summary>Not one that others wait for, who would miss it, or that depends on others.</summary>
    private bool TryMove(ModelOperation operation, ModelJob job)
    {
        string to = operation.To!;
        bool isTied = job.Dependencies.Count > 0 || job.HasDependents;
        if (to == job.Queue.Name || job.IsUnderWay || isTied) return false;
        if (Settings.Shards == 0 || (IsOwn(to) && Queue(to) is null && _queues.Count >= Settings.MaxQueues)) return false;
        long runAt = job.State == JobState.Dead || job.HasPlace ? Now : job.RunAt;
        var move = new ModelMove(to, Shots.Place(job.Sequence, job.Queue.Name)!, job.Copy() with { RunAtMs = runAt });
        if (!job.State.IsFinished()) Finish(job, JobState.Cancelled, JobReason.None);
        job.GoesTo = to;
        Stay(job, JobState.Cancelled, job.ForgetAt, movedTo: null);
        job.HasMoved = true;
        _finishedIn = job.Queue;
        if (IsOwn(to)) job.MovedTo = TakeIn(move);
        else Send(ShardOf(to), (job, move));
        if (!IsOwn(to)) operation.LastMessage = Sent[^1];
        return true;
    }

    /// <summary>No limit of the queue refuses it.</summary>
    private string TakeIn(ModelMove move)
    {
        ArgumentNullException.ThrowIfNull(move);
        ModelQueue queue = Queue(move.Queue) ?? AddQueue(move.Queue);
        ModelJob made = CreateCopy(queue, move.Job);
        made.Origin = move.Origin;
        return Shots.Place(made.Sequence, move.Queue)!;
    }
}
