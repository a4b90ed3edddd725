namespace RaftQueue.Client.Leases;

/// <summary>How many of a job's messages with a name its handler has read.</summary>
public sealed record ReadMessageCount(string Name, int Count);
