namespace RaftQueue.Client;

/// <summary>How the delay grows between retries.</summary>
public enum Backoff
{
    Exponential,
    Linear,
    Fixed,
}
