namespace RaftQueue.Jobs.State;

internal readonly record struct ByteRange(int Start, int Length);
