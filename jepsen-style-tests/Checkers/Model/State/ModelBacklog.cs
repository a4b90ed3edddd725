namespace RaftQueue.Checkers.Model;

/// <summary>Counts how often more work was due than one entry may process, and which commands encountered the backlog.</summary>
public sealed class ModelBacklog
{
    /// <summary>The number of entries that left due work for the next entry.</summary>
    public long Entries { get; set; }

    /// <summary>
    /// The number of lease requests that arrived while more timers were due than the log entry could fire, and so had to fire
    /// their queue's overdue timers themselves.
    /// </summary>
    public long Leases { get; set; }

    /// <summary>
    /// The number of times that a command, such as an ack or a cancel, accessed a job while more timers were due than the log
    /// entry could fire.
    /// </summary>
    public long Calls { get; set; }

    /// <summary>
    /// The number of times that a unique key in use was looked up while more timers were due than the log entry could fire.
    /// </summary>
    public long Keys { get; set; }

    public void Add(ModelBacklog other)
    {
        ArgumentNullException.ThrowIfNull(other);
        Entries += other.Entries;
        Leases += other.Leases;
        Calls += other.Calls;
        Keys += other.Keys;
    }

    public override string ToString() =>
        $"{Entries} entries, affecting {Leases} lease requests, {Calls} calls on jobs and {Keys} enqueues with a unique key";
}
