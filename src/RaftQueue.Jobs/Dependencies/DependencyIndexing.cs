namespace RaftQueue.Jobs;

/// <summary>The key under which a <see cref="DependencyRecord"/> is indexed. The numeric values are persisted.</summary>
internal enum DependencyIndexing : byte
{
    /// <summary>
    /// Indexed by the record's own number instead of the job's sequence number, because the job that is depended on belongs to
    /// another shard or did not exist when the record was created.
    /// </summary>
    ByNumber = 0,

    /// <summary>
    /// The dependency record is indexed by the sequence number of the job that others depend on. It tracks that job's current
    /// status, and new dependent jobs share the record.
    /// </summary>
    Current = 1,

    /// <summary>
    /// Indexed by the job's sequence number, but used only by existing dependents. The job was retried after it had succeeded, so
    /// new dependents get a new record.
    /// </summary>
    Superseded = 2,
}
