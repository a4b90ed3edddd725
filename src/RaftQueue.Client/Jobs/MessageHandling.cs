namespace RaftQueue.Client;

/// <summary>
/// What happens to the messages of a job that gets a different payload, or runs again after it has succeeded. Requires cluster
/// version 4.
/// </summary>
public enum MessageHandling
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The handler receives the messages again, from the first.</summary>
    Keep,

    /// <summary>The messages are deleted.</summary>
    Delete,
}
