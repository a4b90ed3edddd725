using System.Text.Json;

namespace RaftQueue.Faktory.WorkUnits;

/// <summary>
/// How long a worker may hold a job: the job's <c>reserve_for</c> field, in seconds, clamped to Faktory's bounds.
/// </summary>
internal static class Reservation
{
    public const long MaxSeconds = 86_400;

    /// <summary>The lease duration of a job that has no <c>reserve_for</c> field.</summary>
    public const long DefaultMs = 1_800_000;

    private const long MinSeconds = 60;

    public static long OfMs(JsonDocument? fields) =>
        fields?.RootElement.TryGetProperty("reserve_for", out JsonElement seconds) == true
        && seconds.ValueKind == JsonValueKind.Number
        && seconds.GetDouble() is > 0 and var given
            ? 1000 * (long)Math.Clamp(given, MinSeconds, MaxSeconds)
            : DefaultMs;
}
