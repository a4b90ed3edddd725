using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Computes the backoff after a failed attempt, following section 4 (retry) of the API specification.</summary>
/// <remarks>
/// The exponential delay is min(maxMs, baseMs·2^(attempt−1)); linear backoff multiplies baseMs by the attempt, and fixed backoff
/// by 1. Jitter then lengthens the delay by up to <c>jitter</c> and never shortens it; docs/internals/formats.md defines the
/// exact amount. The only code shared with the store is the record that holds a policy's four values.
/// </remarks>
public static class ModelBackOff
{
    /// <summary>The maximum duration: 36,600 days.</summary>
    private const long LongestMs = 36_600L * 24 * 60 * 60 * 1_000;

    private const long Million = 1_000_000;

    /// <summary>The policy that applies if neither the job nor its queue sets one.</summary>
    public static RetryPolicy BuiltIn { get; } =
        new(BackoffKind.Exponential, BaseMs: 5_000, MaxMs: 3_600_000, JitterPpm: 200_000);

    /// <summary>Returns the shortest possible backoff, without jitter.</summary>
    public static long MinMs(RetryPolicy policy, long attempt)
    {
        long delay = Math.Min(policy.BaseMs, policy.MaxMs);
        switch (policy.Backoff)
        {
            case BackoffKind.Exponential:
                for (long doubled = 1; doubled < attempt && delay > 0 && delay < policy.MaxMs; doubled++)
                    delay = delay > policy.MaxMs - delay ? policy.MaxMs : 2 * delay;
                return delay;
            case BackoffKind.Linear:
                return delay > 0 && attempt > policy.MaxMs / delay ? policy.MaxMs : delay * attempt;
            default:
                return delay;
        }
    }

    /// <summary>Returns the longest possible backoff, with maximum jitter.</summary>
    public static long MaxMs(RetryPolicy policy, long attempt)
    {
        Int128 min = MinMs(policy, attempt);
        return (long)Int128.Min(min + (min * policy.JitterPpm / Million), LongestMs);
    }

    /// <summary>Returns the exact backoff of a job after this attempt.</summary>
    public static long DelayMs(RetryPolicy policy, ulong sequence, long attempt)
    {
        Int128 min = MinMs(policy, attempt);
        UInt128 choices = (UInt128)(min * policy.JitterPpm / Million) + 1;
        ulong random = Mix(Mix(sequence) ^ (ulong)attempt);
        Int128 jitter = (Int128)((choices * random) >> 64);
        return (long)Int128.Min(min + jitter, LongestMs);
    }

    private static ulong Mix(ulong bits)
    {
        unchecked
        {
            bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
            bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
        }

        return bits ^ (bits >> 31);
    }
}
