using RaftQueue.Jobs;
using RaftQueue.Jobs.Statistics;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The loop that owns the job state of all shards. It applies committed entries, completes requests, runs reads between entries,
/// and holds the leader's waiting lease requests. It works in time slices so that none of these tasks starves another.
/// </summary>
internal sealed class ApplyLoop(NodeShared node, StatisticsFile statisticsFile) : ILoopBody
{
    private const long SpaceRetryMicroseconds = 200_000;
    private const long InputMicroseconds = 5_000;

    private readonly Inbox<Action> _inbox = new();
    private List<Action> _inputs = [];
    private int _nextInput;
    private ShardApply[] _shards = [];
    private bool _isWarmedUp = !node.WarmsUpJit;

    public ILoopHandle? Handle { get; set; }

    /// <summary>The statistics of all shards. Accessed only on this loop.</summary>
    public JobStatistics Statistics { get; } = statisticsFile.Load();

    /// <summary>
    /// The memory used by the lease requests waiting on this node, across all shards. Written only on this loop.
    /// </summary>
    public long WaitingLeaseBytes { get; set; }

    /// <summary>Each token's part of <see cref="WaitingLeaseBytes"/>, without the memory for the queues.</summary>
    public TokenShares WaitingLeaseShares { get; } = new();

    /// <summary>Sets the shards. Must be called before the loop starts.</summary>
    public void Use(ShardApply[] shards) => (_shards, node.StoreOf) = (shards, StoreOf);

    /// <summary>Returns a shard's current store. Accessed only on this loop.</summary>
    public JobStore StoreOf(ShardId shard) => _shards[shard.Value].Store;

    /// <summary>Runs <paramref name="action"/> on this loop between two entries. May be called from any thread.</summary>
    public void Post(Action action)
    {
        _inbox.Add(action);
        Handle?.Wake();
    }

    /// <summary>Saves the statistics for the next start. The loop must have stopped between two entries.</summary>
    public void SaveStatistics() => statisticsFile.Save(Statistics);

    public long RunOnce()
    {
        if (!_isWarmedUp)
            WarmUp();
        node.ApplyBusySinceMicroseconds = node.Clock.MonotonicMicroseconds;
        bool more = ProcessInputs();
        bool shortOfSpace = false;
        bool outOfSpace = false;
        long next = ILoopBody.Never;
        foreach (ShardApply shard in _shards)
        {
            node.ApplyBusySinceMicroseconds = node.Clock.MonotonicMicroseconds;
            more |= shard.ApplySlice();
            next = Math.Min(next, shard.Serve(node.Clock.MonotonicMicroseconds));
            shortOfSpace |= shard.MaintainPages(node.Clock.MonotonicMicroseconds);
            outOfSpace |= shard.IsOutOfSpace;
            more |= shard.HasMore;
        }

        node.ApplyBusySinceMicroseconds = 0;
        node.StateShortOfSpace = shortOfSpace;
        SetOutOfSpace(outOfSpace);
        if (shortOfSpace)
            next = Math.Min(next, node.Clock.MonotonicMicroseconds + SpaceRetryMicroseconds);
        return more ? 0 : next;
    }

    /// <summary>
    /// Runs posted actions for at most a few milliseconds, because thousands of lease requests may arrive together. Returns true
    /// if more are queued.
    /// </summary>
    private bool ProcessInputs()
    {
        if (_nextInput == _inputs.Count)
            (_inputs, _nextInput) = (_inbox.TakeAll(), 0);
        long begin = node.Clock.MonotonicMicroseconds;
        while (_nextInput < _inputs.Count)
        {
            _inputs[_nextInput++]();
            if (node.Clock.MonotonicMicroseconds - begin >= InputMicroseconds)
                break;
        }

        // An iteration that continues an earlier batch does not take from the inbox, although it consumes the wakeup.
        return _nextInput < _inputs.Count || !_inbox.IsEmpty;
    }

    private void SetOutOfSpace(bool outOfSpace)
    {
        if (outOfSpace == node.StateOutOfSpace)
            return;
        node.StateOutOfSpace = outOfSpace;
        if (outOfSpace)
            node.Log.Error(
                "the disk is full and the state exceeds its memory budget; "
                    + "applying entries is paused until disk space is available"
            );
        else
            node.Log.Info("disk space is available for state pages again; applying entries has resumed");
    }

    /// <summary>
    /// JIT-compiles the apply code, so that the first requests are not slow. It runs before the loop is marked busy, so it is not
    /// mistaken for a stall.
    /// </summary>
    private void WarmUp()
    {
        _isWarmedUp = true;
        JitWarmup.Run();
    }
}
