namespace RaftQueue.Client;

/// <summary>
/// The jobs whose handlers are running in this process. A handler may outlive its lease, and the job's next attempt
/// must not run next to it. Thread-safe.
/// </summary>
internal static class ActiveHandlers
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<Key, JobInfo> Jobs = [];

    /// <summary>Returns false if a handler of the job is running. Otherwise <see cref="Remove"/> must follow.</summary>
    public static bool TryAdd(RaftQueueClient client, JobInfo job)
    {
        lock (Gate)
            return Jobs.TryAdd(new Key(client, job.Id), job);
    }

    public static void Remove(RaftQueueClient client, string jobId)
    {
        lock (Gate)
            Jobs.Remove(new Key(client, jobId));
    }

    public static JobInfo[] JobsOf(RaftQueueClient client)
    {
        lock (Gate)
            return [.. Jobs.Where(entry => entry.Key.Client == client).Select(entry => entry.Value)];
    }

    /// <summary>Job ids are unique only within a cluster.</summary>
    private readonly record struct Key(RaftQueueClient Client, string JobId)
    {
        public bool Equals(Key other) => JobId == other.JobId && (Client == other.Client || Client.HasSameServers(other.Client));

        public override int GetHashCode() => StringComparer.Ordinal.GetHashCode(JobId);
    }
}
