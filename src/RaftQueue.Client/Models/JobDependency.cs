using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A job that another job depends on.</summary>
/// <param name="Id">The dependency's id.</param>
/// <param name="Result">Null if the dependency has no result, or if <see cref="ResultOmitted"/> is true.</param>
public sealed record JobDependency(string Id, JsonText? Result = null)
{
    /// <summary>The dependency's state. Always set in a leased job; null while an unfinished dependency is in another shard.</summary>
    public JobState? State { get; init; }

    /// <summary>The dependent is blocked and waits for this dependency.</summary>
    [JsonPropertyName("open")]
    public bool IsOpen { get; init; }

    /// <summary>
    /// The result did not fit into the response, which holds up to 8 MiB of results.
    /// <see cref="RaftQueueClient.ListDependenciesAsync"/> returns it.
    /// </summary>
    public bool ResultOmitted { get; init; }
}
