namespace RaftQueue.Client;

/// <summary>How the delay grows between retries.</summary>
public enum Backoff
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,
    Exponential,
    Linear,
    Fixed,
}
