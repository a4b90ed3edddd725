namespace RaftQueue.Jobs;

/// <summary>The progress of a purge, redrive or bulk change. The numeric values are persisted, so they must not change.</summary>
internal enum OperationPhase : byte
{
    /// <summary>
    /// The bulk operation is finding the jobs that match its filter and collecting them in its <see cref="JobSelection"/>.
    /// </summary>
    Scanning = 0,

    /// <summary>Changes the selected jobs in enqueue order.</summary>
    Processing = 1,
    Done = 2,
}
