namespace RaftQueue.Kafka.Tests;

/// <summary>A cluster that requires a token.</summary>
public sealed class TokenCluster : LocalCluster
{
    public TokenCluster() => Token = "0123456789abcdef";
}
