using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>
/// Counts how much of a shared resource each token name holds, and limits that to four times what remains free. One token
/// therefore gets at most 80%, and each further one at most 80% of the rest. A null name is exempt. Not thread-safe.
/// </summary>
/// <remarks>
/// This is the dynamic threshold of shared-memory switches (Choudhury and Hahne, 1998). A setting for each resource would protect
/// no team until it was set, and an equal split would waste the capacity of idle tokens. Nothing is preempted, and a team with
/// many tokens can use up a small bound. Stored jobs have quotas instead, because they stay for days. The state machine counts
/// its resources by queue patterns, because only the first shard knows the names of tokens. Idempotency keys are counted in a
/// node's memory, because an owner would enlarge ten million records.
/// </remarks>
public sealed class TokenShares
{
    public const int HeldPerFree = 4;

    private readonly Dictionary<string, long> _held = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns whether a holder may take more. Its first request is always within its share, so the caller must also check that
    /// the amount fits.
    /// </summary>
    /// <param name="held">What the holder already has.</param>
    /// <param name="amount">What it asks for.</param>
    /// <param name="free">What is free before the request.</param>
    public static bool IsWithinShare(long held, long amount, long free) =>
        held == 0 || held + amount <= HeldPerFree * (free - amount);

    /// <summary>Applies <see cref="IsWithinShare"/> to what a token holds.</summary>
    public bool Allows(string? token, long amount, long free) =>
        token is null || IsWithinShare(_held.GetValueOrDefault(token), amount, free);

    /// <summary>Records that a token has taken an amount, or has returned it if it is negative.</summary>
    public void Add(string? token, long amount)
    {
        if (token is not null && (CollectionsMarshal.GetValueRefOrAddDefault(_held, token, out _) += amount) == 0)
            _held.Remove(token);
    }
}
