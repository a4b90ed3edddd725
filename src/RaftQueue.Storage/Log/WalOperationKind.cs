namespace RaftQueue.Storage;

/// <summary>
/// The kinds of work for the WAL loop: append entries, save a term and vote, release entries that a checkpoint covers, or restart
/// the log at a received checkpoint.
/// </summary>
internal enum WalOperationKind
{
    Append,
    HardState,
    Release,
    Restart,
}
