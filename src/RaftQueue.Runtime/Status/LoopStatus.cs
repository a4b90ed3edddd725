namespace RaftQueue.Runtime;

/// <summary>One of the node's loops and the duration of its longest iteration in the last minute.</summary>
public sealed record LoopStatus(string Name, long LongestTurnMicroseconds);
