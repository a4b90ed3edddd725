using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>
/// The loops and clocks of a <see cref="VirtualNode"/>. The wall clock changes only when a test sets it, so two nodes can apply
/// the same requests at exactly the same cluster time. The monotonic clock advances whenever the node has nothing to do.
/// </summary>
internal sealed class VirtualTime : ILoopHost, IClock
{
    private const int IdleStepMs = 5;

    private readonly FakeClock _monotonic = new();
    private readonly ManualLoopHost _loops;
    private readonly List<ILoopHandle> _handles = [];

    public VirtualTime(ulong seed, long wallUnixMs) => (_loops, WallUnixMs) = (new ManualLoopHost(_monotonic, seed), wallUnixMs);

    public long MonotonicMicroseconds => _monotonic.MonotonicMicroseconds;

    public long WallUnixMs { get; set; }

    public ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false)
    {
        ILoopHandle handle = _loops.Start(name, body, lowPriority);
        _handles.Add(handle);
        return handle;
    }

    /// <summary>Runs one iteration of a loop. If no loop is due, lets time pass and returns false.</summary>
    public bool Step()
    {
        if (_loops.RunSlice())
            return true;
        _monotonic.AdvanceMs(IdleStepMs);
        _handles.ForEach(handle => handle.Wake());
        return false;
    }

    public void RunUntil(Func<bool> isDone)
    {
        for (int idleSteps = 0; !isDone(); )
        {
            Assert.True(idleSteps < 60_000, "The node makes no progress.");
            // A request may be waiting for a real timer.
            if (!Step() && ++idleSteps > 20)
                Thread.Sleep(1);
        }
    }
}
