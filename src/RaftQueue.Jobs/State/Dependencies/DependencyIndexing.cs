namespace RaftQueue.Jobs.State;

/// <summary>The key under which a <see cref="DependencyRecord"/> is indexed. The numeric values are persisted.</summary>
internal enum DependencyIndexing : byte
{
    /// <summary>
    /// Indexed by the record's own number, because the job belongs to another shard or did not exist when the record was created.
    /// </summary>
    ByNumber = 0,

    /// <summary>
    /// Indexed by the job's sequence number. The record tracks the job's current status, and new dependents share it.
    /// </summary>
    Current = 1,

    /// <summary>By the job's sequence. The job was retried after it had succeeded, so new dependents get a new record.</summary>
    Superseded = 2,
}
