namespace RaftQueue.Client;

/// <summary>
/// The jobs whose handlers are running in this process. A handler may outlive its lease, and the job's next attempt
/// must not run next to it. Thread-safe.
/// </summary>
internal static class ActiveHandlers
{
    private static readonly Lock Gate = new();
    private static readonly HashSet<Key> Jobs = [];

    /// <summary>Returns false if a handler of the job is running. Otherwise <see cref="Remove"/> must follow.</summary>
    public static bool TryAdd(RaftQueueClient client, string jobId)
    {
        lock (Gate)
            return Jobs.Add(new Key(client, jobId));
    }

    public static void Remove(RaftQueueClient client, string jobId)
    {
        lock (Gate)
            Jobs.Remove(new Key(client, jobId));
    }

    /// <summary>Job ids are unique only within a cluster.</summary>
    private readonly record struct Key(RaftQueueClient Client, string JobId)
    {
        public bool Equals(Key other) => JobId == other.JobId && (Client == other.Client || Client.HasSameServers(other.Client));

        public override int GetHashCode() => StringComparer.Ordinal.GetHashCode(JobId);
    }
}
