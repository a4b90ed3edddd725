using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>
/// Counts, for each secret, the idempotency keys that are too recent to be evicted. Only these keys can make the table refuse
/// work. The counts are approximate and must not affect the replicated state, because a restart forgets them. Thread-safe.
/// </summary>
internal sealed class RecentKeys
{
    private const long BucketMs = 10_000;

    private readonly Lock _gate = new();
    private readonly Queue<Bucket> _buckets = new();
    private Bucket? _newest;
    private long _total;

    /// <summary>Counts a key that was stored for a secret, which is 0 for a command without an access token.</summary>
    /// <param name="secretId">See <see cref="AccessToken.Id"/>.</param>
    /// <param name="nowMs">The cluster time.</param>
    /// <param name="retentionMs">How long the key cannot be evicted.</param>
    public void Add(ulong secretId, long nowMs, long retentionMs)
    {
        lock (_gate)
        {
            if (_newest is null || nowMs + retentionMs > _newest.ExpiresAtMs)
            {
                Expire(nowMs);
                _buckets.Enqueue(_newest = new Bucket(nowMs + retentionMs + BucketMs, []));
            }

            CollectionsMarshal.GetValueRefOrAddDefault(_newest.KeysBySecret, secretId, out _)++;
            _total++;
        }
    }

    /// <summary>Returns whether another key is within the share of a token name.</summary>
    public bool Allows(AccessTokenSet tokens, string name, long maxKeys, long nowMs)
    {
        lock (_gate)
        {
            Expire(nowMs);
            long free = maxKeys - _total;
            return TokenShares.IsWithinShare(_total, 1, free) || TokenShares.IsWithinShare(CountOf(tokens, name), 1, free);
        }
    }

    private long CountOf(AccessTokenSet tokens, string name) =>
        tokens
            .Tokens.Where(token => token.Name == name)
            .Sum(token => _buckets.Sum(bucket => bucket.KeysBySecret.GetValueOrDefault(token.Id)));

    private void Expire(long nowMs)
    {
        while (_buckets.TryPeek(out Bucket? oldest) && oldest.ExpiresAtMs <= nowMs)
            _total -= _buckets.Dequeue().KeysBySecret.Values.Sum();
        if (_buckets.Count == 0)
            _newest = null;
    }

    private sealed record Bucket(long ExpiresAtMs, Dictionary<ulong, long> KeysBySecret);
}
