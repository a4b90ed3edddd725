namespace RaftQueue.Checkers.Model;

/// <summary>
/// Counts how often more timers were due than one log entry may fire, and how many commands ran during such a backlog.
/// </summary>
public sealed class ModelBacklog
{
    /// <summary>
    /// The number of log entries that could not process all the work that was due, such as timers, and left some for the next
    /// entry.
    /// </summary>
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
    /// The number of enqueues that encountered a unique key already in use while the timers were behind, that is, while more were
    /// due than one log entry may fire.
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
