namespace RaftQueue.Client.Models;

/// <summary>The message for which a job waits, identified by its name and its position among those with that name.</summary>
public sealed record AwaitedMessage(string Name, int Index);
