using RaftQueue.Primitives;

namespace RaftQueue.Server.Hosting;

/// <summary>Runs each loop on a dedicated thread. Thread-safe.</summary>
/// <param name="clock">The clock for the loops' deadlines.</param>
/// <param name="failed">
/// Called once, on the loop's thread, with the loop's name and the exception from its body. The loop does not run again. The
/// callback must stop the process, because a node with inconsistent state or a failed disk must not continue.
/// </param>
public sealed class ThreadLoopHost(IClock clock, Action<string, Exception> failed) : ILoopHost
{
    public ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false)
    {
        ArgumentNullException.ThrowIfNull(body);
        var loop = new LoopThread(name, body, clock, failed, lowPriority);
        loop.Start();
        return loop;
    }
}
