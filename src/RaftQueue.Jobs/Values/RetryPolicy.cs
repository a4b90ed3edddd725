using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Determines the delay before a failed job is retried: min(max, base·2^(attempt−1)) for exponential backoff, min(max,
/// base·attempt) for linear, and min(max, base) for fixed. Jitter then lengthens the delay by up to <see cref="JitterPpm"/> parts
/// per million. All arithmetic uses integers.
/// </summary>
public readonly record struct RetryPolicy(BackoffKind Backoff, long BaseMs, long MaxMs, int JitterPpm)
{
    /// <summary>Exponential backoff from 5 seconds to 1 hour, with up to 20% jitter.</summary>
    public static RetryPolicy Default => new(BackoffKind.Exponential, 5_000, 3_600_000, 200_000);

    /// <summary>The maximum jitter, which adds up to ten times the delay.</summary>
    public const int MaxJitterPpm = 10_000_000;

    /// <summary>
    /// Returns the delay in milliseconds after the failure of <paramref name="attempt"/> (1-based). The jitter is derived from
    /// the job's <paramref name="sequence"/> and the attempt, so every replica computes the same value.
    /// </summary>
    public long DelayMs(ulong sequence, long attempt)
    {
        Invariant.That(attempt >= 1, "a failed attempt's number is at least 1");
        UInt128 factor = Backoff switch
        {
            BackoffKind.Exponential => attempt > 64 ? UInt128.One << 64 : UInt128.One << (int)(attempt - 1),
            BackoffKind.Linear => (UInt128)(ulong)attempt,
            _ => UInt128.One,
        };
        UInt128 delay = UInt128.Min((UInt128)(ulong)BaseMs * factor, (UInt128)(ulong)MaxMs);
        UInt128 maxJitter = delay * (UInt128)(uint)JitterPpm / 1_000_000;
        ulong random = SplitMix64.Mix(SplitMix64.Mix(sequence) ^ (ulong)attempt);
        UInt128 jitter = ((maxJitter + 1) * random) >> 64;
        return (long)UInt128.Min(delay + jitter, JobLimits.MaxDurationMs);
    }
}
