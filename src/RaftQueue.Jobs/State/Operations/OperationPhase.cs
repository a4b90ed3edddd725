namespace RaftQueue.Jobs.State;

/// <summary>The progress of an operation. The numbers are stored in pages.</summary>
internal enum OperationPhase : byte
{
    /// <summary>Collects the matching jobs in its <see cref="JobSelection"/>.</summary>
    Scanning = 0,

    /// <summary>Changes the selected jobs in enqueue order.</summary>
    Processing = 1,
    Done = 2,
}
