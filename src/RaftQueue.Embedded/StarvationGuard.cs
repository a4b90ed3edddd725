using RaftQueue.Client;

namespace RaftQueue.Embedded;

/// <summary>
/// The node responds on the application's thread pool. If all of its threads are blocked, for example in Hangfire's synchronous
/// <c>Enqueue</c>, they wait for each other, and .NET adds only about one thread per second. While a blocking call of the client
/// waits behind such a backlog, this guard raises the pool's minimum, and it restores the minimum afterwards.
/// </summary>
internal static class StarvationGuard
{
    private const int MaxThreadsPerStep = 64;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private static readonly Lock Gate = new();
    private static int _nodes;
    private static bool _isRunning;

    /// <summary>Starts the guard's thread, which all nodes of the process share. <see cref="RemoveNode"/> must follow.</summary>
    public static void AddNode()
    {
        lock (Gate)
        {
            if (!_isRunning)
                new Thread(Run) { Name = "raftqueue pool", IsBackground = true }.UnsafeStart();
            _isRunning = true;
            _nodes++;
        }
    }

    /// <summary>After the last node, the thread restores the pool's minimum and ends.</summary>
    public static void RemoveNode()
    {
        lock (Gate)
            _nodes--;
    }

    private static void Run()
    {
        using var probe = new SemaphoreSlim(0);
        int added = 0;
        while (true)
        {
            Thread.Sleep(Interval);
            if (BlockedThreads.Count == 0 || Volatile.Read(ref _nodes) == 0)
            {
                if (added > 0)
                    ChangeMinimum(minimum => minimum - added);
                added = 0;
                lock (Gate)
                {
                    _isRunning = _nodes > 0;
                    if (!_isRunning)
                        return;
                }

                continue;
            }

            ThreadPool.UnsafeQueueUserWorkItem(static signal => signal.Release(), probe, preferLocal: false);
            long completed = ThreadPool.CompletedWorkItemCount;
            while (!probe.Wait(Interval))
            {
                // A pool that still completes work is overloaded, and more threads would not help.
                long before = completed;
                completed = ThreadPool.CompletedWorkItemCount;
                int step = (int)Math.Min(ThreadPool.PendingWorkItemCount, MaxThreadsPerStep);
                if (completed == before && BlockedThreads.Count > 0)
                    added += ChangeMinimum(minimum => Math.Max(minimum, ThreadPool.ThreadCount + step));
            }
        }
    }

    /// <summary>Returns by how much the minimum has changed, which is 0 if the application's configuration forbids it.</summary>
    private static int ChangeMinimum(Func<int, int> change)
    {
        ThreadPool.GetMinThreads(out int workers, out int completionPorts);
        int wanted = change(workers);
        return ThreadPool.SetMinThreads(wanted, completionPorts) ? wanted - workers : 0;
    }
}
