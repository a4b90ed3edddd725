namespace RaftQueue.Pages;

/// <summary>
/// Returns whether an intact root page belongs to the state that the superblock describes. The caller supplies this check because
/// the page layer does not interpret page content.
/// </summary>
public delegate bool RootPageCheck(ReadOnlySpan<byte> page, CheckpointInfo info);
