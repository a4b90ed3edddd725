namespace RaftQueue.Jobs.Statistics;

/// <summary>A time span, in Unix ms and including both ends, for which statistics may be missing.</summary>
public readonly record struct Gap(long FromMs, long ToMs);
