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
        if (predecessor is { } before && !_keys.ContainsKey(before)) return Head(ResultCode.WrongState);
        string place = TakeIn(move);
        if (key is { } given) Received.Add((given.Key, Now));
        Steered.Add("moved jobs of another shard");
        return Accept(key, Rows([place]));
    }

    /// <summary>Not one that others wait for, who would miss it, or that depends on others.</summary>
    private bool TryMove(ModelJob job, string to)
    {
        bool isTied = job.Dependencies.Count > 0 || job.Awaited?.Waiting.Count > 0;
        if (to == job.Queue.Name || job.IsUnderWay || isTied) return false;
        if (Settings.Shards == 0 || (IsOwn(to) && Queue(to) is null && _queues.Count >= Settings.MaxQueues)) return false;
        var move = new ModelMove(to, Shots.Place(job.Sequence, job.Queue.Name)!, AsEnqueuedNow(job));
        if (!job.State.IsFinished()) Finish(job, JobState.Cancelled, JobReason.None);
        job.GoesTo = to;
        Stay(job, JobState.Cancelled, job.ForgetAt, movedTo: null);
        job.HasMoved = true;
        _finishedIn = job.Queue;
        if (IsOwn(to)) job.MovedTo = TakeIn(move);
        else Send(ShardOf(to), (job, move));
        return true;
    }

    /// <summary>For the time for which it waits, with the key that it holds.</summary>
    private PlainJob AsEnqueuedNow(ModelJob job) => job.Spec with
    {
        Payload = job.Payload,
        Bytes = job.PayloadKind == PayloadKind.Bytes,
        ContentType = job.ContentType,
        Priority = job.Priority,
        DelayMs = null,
        RunAtMs = job.State == JobState.Dead ? Now : job.RunAt,
        Key = job.HoldsKey ? job.Key : null,
        WindowMs = job.WindowEnd is { } end ? Math.Max(1, end - Now) : 0,
        OnConflict = ConflictChoice.Return,
        MaxAttempts = job.IsDeadLetter ? null : (int)job.MaxAttempts,
        KeepMs = job.KeepMs,
        Group = job.Group,
        Limits = job.Limits,
        DependsOn = [],
        RunsAfterFailure = false,
    };

    /// <summary>No limit of the queue refuses it. It has its unique key here as well, unless another job holds that.</summary>
    private string TakeIn(ModelMove move)
    {
        ArgumentNullException.ThrowIfNull(move);
        ModelQueue queue = Queue(move.Queue) ?? AddQueue(move.Queue);
        PlainJob job = move.Job;
        if (job.Key is not null && Holder(queue, job.Key) is not null) job = job with { Key = null };
        ModelJob made = Create(queue, job, job.Key);
        made.Origin = move.Origin;
        return Shots.Place(made.Sequence, move.Queue)!;
    }
}
