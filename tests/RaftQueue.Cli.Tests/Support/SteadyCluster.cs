namespace RaftQueue.Cli.Tests;

/// <summary>
/// A cluster for tests whose requests are not retried. With the default election timeout of 300 ms, a busy machine causes leader
/// changes, which leave the outcome of requests in flight unknown.
/// </summary>
public sealed class SteadyCluster : LocalCluster
{
    public SteadyCluster() => Settings = new Dictionary<string, string> { ["RaftQueue__ElectionTimeoutMs"] = "10000" };
}

/// <summary>
/// Shares one cluster among test classes, which saves starting four processes for each. Each test must use its own queues, and
/// leave the nodes running.
/// </summary>
[CollectionDefinition(Name)]
public sealed class OnSteadyCluster : ICollectionFixture<SteadyCluster>
{
    public const string Name = "Steady cluster";
}
