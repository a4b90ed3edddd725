using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>A client's read of one job, held until the job finishes or the wait expires. Used on the apply loop.</summary>
internal sealed class PendingJobRead(
    JobId job,
    bool withPayload,
    long arrivedMicroseconds,
    long waitUntilMicroseconds,
    TaskCompletionSource<ReadOutcome> completion
) : PendingUserRead(job.Shard, arrivedMicroseconds, completion)
{
    private bool _isWatching;
    private bool _isAbandoned;

    public JobId Job => job;

    public long WaitUntilMicroseconds => waitUntilMicroseconds;

    /// <summary>
    /// A copy of the job as it was when it finished, in case it is removed before this read is served. Null if the job has not
    /// finished, or if no copy was made because too many jobs finished together.
    /// </summary>
    public ReadOutcome? Finished { get; set; }

    public override void Execute(ShardApply apply)
    {
        if (_isAbandoned || IsCompleted)
        {
            Undecided();
            return;
        }

        bool finished = apply.Store.IsFinished(job, out bool exists);
        _isWatching = exists && !finished && waitUntilMicroseconds > ArrivedMicroseconds && apply.Watches.TryAdd(this);
        if (!_isWatching)
            Respond(apply);
    }

    /// <summary>
    /// Abandons the read because its client is no longer waiting. The read completes without a result, either now or when it
    /// would have run.
    /// </summary>
    public void CallerLeft(ShardApply apply)
    {
        _isAbandoned = true;
        if (_isWatching)
            apply.Watches.Remove(this);
    }

    /// <summary>Completes the read because the job has finished or the wait has expired.</summary>
    public void Respond(ShardApply apply)
    {
        apply.ReadBuffer.Clear();
        bool found = apply.Store.TryWriteJob(job, withPayload, new MessagePackWriter(apply.ReadBuffer));
        if (!found && Finished is { } finished)
            Complete(finished);
        else
            CompleteFromBuffer(apply, found);
        Finished = null; // release the result, because this read stays in the deadline queue until its deadline
    }
}
