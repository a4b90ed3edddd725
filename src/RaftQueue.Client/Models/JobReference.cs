namespace RaftQueue.Client.Models;

/// <summary>Identifies a job and its queue.</summary>
public sealed record JobReference(string Id, string Queue);
