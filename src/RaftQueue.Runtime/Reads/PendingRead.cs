using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A read that waits for the leader's confirmation and then for the state to reach the confirmed index.</summary>
internal abstract class PendingRead(ShardId shard, long arrivedMicroseconds)
{
    public ShardId Shard { get; } = shard;

    public long ArrivedMicroseconds { get; } = arrivedMicroseconds;

    /// <summary>The table that counts this read until it completes.</summary>
    public ReadTable? Table { get; set; }

    /// <summary>Runs the read on the apply loop once the state is recent enough.</summary>
    public abstract void Execute(ShardApply apply);

    /// <summary>
    /// Ends the read without a result. Called on any loop if no leader confirmed the read in time or the node is stopping.
    /// </summary>
    public abstract void Undecided();

    /// <summary>
    /// Called on any thread if the local state is unusable or did not catch up in time. Returns true if this completed the
    /// read, or false if something else will.
    /// </summary>
    public virtual bool TryGiveUp(ReadOutcome outcome) => false;
}

/// <summary>
/// A read that a client has requested. Thread-safe; if it is completed more than once, only the first result counts.
/// </summary>
internal abstract class PendingUserRead(ShardId shard, long arrivedMicroseconds, TaskCompletionSource<ReadOutcome> completion)
    : PendingRead(shard, arrivedMicroseconds)
{
    // Cleared on completion. Reads stay in a loop's lists until the end of its iteration and would otherwise keep thousands of
    // results alive.
    private TaskCompletionSource<ReadOutcome>? _completion = completion;
    private readonly ResponseAccount? _account = ResponseAccount.Current;

    public bool IsCompleted => Volatile.Read(ref _completion) is null;

    public override void Undecided() => Complete(ReadOutcome.Undecided(Shard));

    public override bool TryGiveUp(ReadOutcome outcome)
    {
        Complete(outcome);
        return true;
    }

    protected void Complete(ReadOutcome outcome)
    {
        Table?.Remove(this);
        Interlocked.Exchange(ref _completion, null)?.TrySetResult(outcome);
    }

    /// <summary>Completes the read with the contents of the read buffer, if they fit. Runs on the apply loop.</summary>
    protected void CompleteFromBuffer(ShardApply apply, bool found)
    {
        if (!IsCompleted && _account is { LimitsReads: true } && !_account.TryAdd(apply.ReadBuffer.Length))
            Undecided();
        else
            Complete(new ReadOutcome(true, found, Shard, apply.Store.AppliedIndex, apply.ReadBuffer.WrittenSpan.ToArray()));
        apply.TrimBuffers();
    }
}

/// <summary>A client's read of one shard's state.</summary>
internal sealed class PendingStateRead<TArgument>(
    ShardId shard,
    long arrivedMicroseconds,
    TArgument argument,
    StateRead<TArgument> read,
    TaskCompletionSource<ReadOutcome> completion
) : PendingUserRead(shard, arrivedMicroseconds, completion)
{
    public override void Execute(ShardApply apply)
    {
        apply.ReadBuffer.Clear();
        CompleteFromBuffer(apply, read(apply.Store, argument, apply.ReadBuffer));
    }
}
