using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Dead letter queues. Dead jobs move to their queue's <c>deadLetterQueue</c>. A moved job is a new job (new id, attempt 0,
/// <c>origin</c> set), and the old job is cancelled with <c>movedTo</c> set.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>The shard whose log the model replays.</summary>
    public ShardId Shard { get; init; }

    /// <summary>
    /// The real store's result for each attempt to move a job to a dead letter queue in the current log entry, in order, if
    /// available. The model needs them because only the store knows whether it had enough space.
    /// </summary>
    public Queue<ResultCode> MoveCodes { get; } = [];

    /// <summary>Enqueues, in a dead letter queue of this shard, a job that died in another shard.</summary>
    public string DeadLetter(ModelDeadLetter letter, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (key is { } given)
            Received.Add((given.Key, Now));
        return Accept(key, Deliver(letter) is { } reference ? Rows([reference]) : "");
    }

    /// <summary>
    /// Applies the confirmation of a message to another shard. For a dead letter or a moved job, <paramref name="movedTo"/> names
    /// the new job, or is null if the target rejected it.
    /// </summary>
    public string Moved(ulong sequence, string? movedTo)
    {
        if (!_undelivered.Remove(sequence, out ModelMessage? message))
            return Head(ResultCode.JobNotFound);
        message.IsDelivered = true;
        if (message.Moved is { Job: { IsRemoved: false } moved })
            moved.MovedTo = movedTo;
        if (message.Dead is not { } dead || Touch(dead.Job.Sequence) is not { } job)
            return Head(ResultCode.Ok);
        RetainAs(job, StateOf(movedTo), Now + (job.Spec.KeepDeadMs ?? Settings.DefaultKeepDeadMs), movedTo);
        if (movedTo is not null)
            DependencyLost(job);
        _finishedIn = job.Queue;
        TrimAfterFinish();
        Coverage.Add(movedTo is null ? "dead letters rejected by another shard" : "dead letters in another shard");
        return Head(ResultCode.Ok);
    }

    /// <summary>
    /// Moves a job that died to its dead letter queue. The job is not moved if it has dependencies or dependents, if that queue
    /// is full, or if the job has died in that queue before.
    /// </summary>
    internal void MoveDead(ModelJob job)
    {
        if (
            job.Queue.Settings.DeadLetterQueue is not { } name
            || name == job.Queue.Name
            || job.DiedIn.Contains(ModelDeadLetter.HashOf(name))
        )
            return;
        if (job.HoldsGroup || (job.ResumeState is not null && Gates.KeepsResumableJobsInQueue))
        {
            Coverage.Add(
                $"jobs {(job.HoldsGroup ? "that held a group" : "with a resume state")} that stayed out of the dead letter queue"
            );
            return;
        }

        if (job.IsReplacement)
        {
            Coverage.Add("versions that stayed out of the dead letter queue");
            return;
        }

        if (job.IsExternal)
        {
            Coverage.Add("external jobs that stayed out of the dead letter queue");
            return;
        }

        if (job.Dependencies.Count > 0 || job.HasDependents || job.Mailbox.IsInUse)
        {
            Coverage.Add("jobs of a flow that stayed out of the dead letter queue");
            return;
        }

        job.TargetQueue = name;
        if (!IsOwn(name))
        {
            Send(to: default, dead: (job, ModelDeadLetter.Of(job, Gates)));
            RetainAs(job, JobState.Dead, ModelJob.RetainUntilMoved, null);
            return;
        }

        string? reference = Deliver(ModelDeadLetter.Of(job, Gates));
        if (reference is not null)
            RetainAs(job, JobState.Cancelled, Retention.TimeAfterAttention(job), reference);
        Coverage.Add(reference is not null ? "dead letters" : "dead letters rejected");
    }

    /// <summary>Enqueues a dead letter and returns a reference to the new job, or null if there is no capacity for it.</summary>
    private string? Deliver(ModelDeadLetter letter)
    {
        bool isFull = MoveCodes.TryDequeue(out ResultCode code) && code == ResultCode.StateFull;
        ModelQueue? queue = Queue(letter.Queue);
        if (isFull || (queue is null ? _queues.Count >= Settings.MaxQueues : queue.Unfinished >= queue.Settings.MaxJobs))
            return null;
        if (ExceededQuota([letter.Queue]) is (ResultCode.QueueQuotaExceeded, _))
            return null;
        (ModelSchedule? firing, _firing) = (_firing, null);
        queue ??= AddQueue(letter.Queue);
        ModelJob job = CreateCopy(queue, letter.Job);
        _firing = firing;
        job.Reason = letter.Reason;
        Coverage.AddLongJob(job, "dead letter");
        job.Origin = letter.Origin;
        job.DiedIn = letter.DiedIn;
        job.Log = letter.Log;
        job.Attempts.AddRange(
            letter.Attempts.Select(attempt => new ModelAttempt
            {
                Number = attempt.Number,
                Worker = attempt.Worker,
                StartedAt = Math.Min(attempt.StartedAt, Now),
                EndedAt = Math.Min(attempt.EndedAt!.Value, Now),
                Outcome = attempt.Outcome,
                Error = attempt.Error,
                Count = attempt.Count,
            })
        );
        return ViewText.Reference(job.Sequence, job.Queue.Name);
    }

    private static JobState StateOf(string? movedTo) => movedTo is null ? JobState.Dead : JobState.Cancelled;

    internal void RetainAs(ModelJob job, JobState state, long forgetAt, string? movedTo)
    {
        RemoveFromLists(job);
        job.State = state;
        job.MovedTo = movedTo;
        job.RemoveAt = forgetAt;
        job.Version++;
        job.Queue.AddToFinished(job);
        LeaveGroup(job);
        OnJobChanged(job);
    }
}
