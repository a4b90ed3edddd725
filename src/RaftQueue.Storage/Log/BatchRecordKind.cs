namespace RaftQueue.Storage;

/// <summary>
/// Whether a <see cref="BatchRecord"/> appends entries (a run) or restarts the shard's log at a received checkpoint.
/// </summary>
internal enum BatchRecordKind : byte
{
    Run = 1,
    Restart = 2,
}
