using RaftQueue.Jobs.Statistics;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// A loop that owns the job state of one or more shards. It applies committed entries, completes requests, runs reads between
/// entries, and holds the leader's waiting lease requests. It works in time slices so that none of these tasks starves another.
/// Shard s belongs to loop s modulo the number of loops. See docs/internals/architecture.md#loops.
/// </summary>
internal sealed class ApplyLoop(NodeShared node, int number, JobStatistics statistics) : ILoopBody
{
    private const long SpaceRetryMicroseconds = 200_000;
    private const long InputMicroseconds = 5_000;

    private readonly Inbox<Action> _inbox = new();
    private List<Action> _inputs = [];
    private int _nextInput;
    private ShardApply[] _shards = [];
    private bool _isWarmedUp = !node.WarmsUpJit || number > 0;
    private bool _isShortOfSpace;
    private bool _isOutOfSpace;

    public ILoopHandle? Handle { get; set; }

    public string Name => number == 0 ? "apply" : $"apply-{number}";

    /// <summary>The statistics of this loop's shards. Accessed only on this loop.</summary>
    public JobStatistics Statistics => statistics;

    /// <summary>
    /// The monotonic time at which the loop started its current step, or zero while it is idle. An old value indicates that the
    /// loop has stalled. Thread-safe.
    /// </summary>
    public long BusySinceMicroseconds
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>A counter that advances while any of the loop's shards applies entries. Thread-safe.</summary>
    public long Progress => _shards.Sum(static shard => shard.Progress);

    /// <summary>Adds a shard. Must be called before the loop starts.</summary>
    public void Add(ShardApply shard) => _shards = [.. _shards, shard];

    /// <summary>Runs <paramref name="action"/> on this loop between two entries. May be called from any thread.</summary>
    public void Post(Action action)
    {
        _inbox.Add(action);
        Handle?.Wake();
    }

    public long RunOnce()
    {
        if (!_isWarmedUp)
            WarmUp();
        BusySinceMicroseconds = node.Clock.MonotonicMicroseconds;
        bool more = ProcessInputs();
        bool shortOfSpace = false;
        bool outOfSpace = false;
        long next = ILoopBody.Never;
        foreach (ShardApply shard in _shards)
        {
            BusySinceMicroseconds = node.Clock.MonotonicMicroseconds;
            more |= shard.ApplySlice();
            next = Math.Min(next, shard.Serve(node.Clock.MonotonicMicroseconds));
            shortOfSpace |= shard.MaintainPages(node.Clock.MonotonicMicroseconds);
            outOfSpace |= shard.IsOutOfSpace;
            more |= shard.HasMore;
        }

        BusySinceMicroseconds = 0;
        if (shortOfSpace != _isShortOfSpace)
            node.CountLoopsShortOfSpace(shortOfSpace ? 1 : -1);
        _isShortOfSpace = shortOfSpace;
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
        if (outOfSpace == _isOutOfSpace)
            return;
        _isOutOfSpace = outOfSpace;
        int loops = node.CountLoopsOutOfSpace(outOfSpace ? 1 : -1);
        if (outOfSpace && loops == 1)
            node.Log.Error(
                "the disk is full and the state exceeds its memory budget; "
                    + "applying entries is paused until disk space is available"
            );
        else if (loops == 0)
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
