using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Deduplicates jobs: at most one job in a queue holds a given key, whatever its type.</summary>
/// <param name="Key">The key, at most 256 bytes.</param>
public sealed record UniqueOptions(string Key)
{
    /// <summary>How long the job holds the key. By default, it holds the key until it finishes.</summary>
    public UniqueUntil? Until { get; init; }

    /// <summary>The length of the window when <see cref="Until"/> is <see cref="UniqueUntil.Window"/>.</summary>
    [JsonPropertyName("windowMs")]
    public TimeSpan? Window { get; init; }

    /// <summary>What happens if another job holds the key. By default, that job is returned.</summary>
    public UniqueConflict? OnConflict { get; init; }

    /// <summary>
    /// Bounds a debounce: the job is due no later than this long after its creation or the end of its latest run, however often
    /// it is replaced. Requires <see cref="UniqueConflict.Replace"/>.
    /// </summary>
    [JsonPropertyName("maxDelayMs")]
    public TimeSpan? MaxDelay { get; init; }
}
