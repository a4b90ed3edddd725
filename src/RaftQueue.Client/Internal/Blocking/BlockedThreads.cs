namespace RaftQueue.Client;

/// <summary>Counts threads that wait for a prompt response. A node in this process needs the thread pool to send it.</summary>
internal static class BlockedThreads
{
    private static int _count;

    public static int Count => Volatile.Read(ref _count);

    public static Scope Enter(bool isLongPoll)
    {
        int weight = isLongPoll ? 0 : 1;
        Interlocked.Add(ref _count, weight);
        return new Scope(weight);
    }

    public readonly struct Scope(int weight) : IDisposable
    {
        public void Dispose() => Interlocked.Add(ref _count, -weight);
    }
}
