namespace RaftQueue.Server.Hosting;

/// <summary>
/// The thread pool runs one thread for each visible core. If the process receives only a few of those cores, each of the node's
/// loops then gets a tiny share of them, and the node misses its heartbeats. Thread-safe.
/// </summary>
internal static class ThreadPoolSize
{
    private static readonly Lock Gate = new();
    private static readonly int Configured = MinThreads();

    /// <summary>
    /// Runs twice as many threads as the process receives cores, so that it can take more when they become free.
    /// </summary>
    public static void FitTo(double cores)
    {
        int threads = (int)Math.Min(Math.Max(2, Math.Ceiling(2 * cores)), Configured);
        lock (Gate)
        {
            if (threads == MinThreads())
                return;
            // Only a lower maximum stops the threads that already run. The pool must still be able to grow if they block.
            ThreadPool.GetMaxThreads(out int max, out int completionPorts);
            ThreadPool.SetMinThreads(threads, 1);
            ThreadPool.SetMaxThreads(threads, completionPorts);
            ThreadPool.SetMaxThreads(max, completionPorts);
        }
    }

    private static int MinThreads()
    {
        ThreadPool.GetMinThreads(out int threads, out _);
        return threads;
    }
}
