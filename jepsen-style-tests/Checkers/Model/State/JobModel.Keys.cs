using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The reference model's idempotency keys.</summary>
public sealed partial class JobModel
{
    /// <summary>
    /// Returns whether the idempotency key alone determines the response: a replay, a conflict, or a rejection because the key
    /// table is full.
    /// </summary>
    /// <param name="response">The response, if the key determines it.</param>
    /// <param name="finishes">
    /// Whether the request finishes work or frees capacity. Such a request is never rejected because the key table is full.
    /// </param>
    private bool TryRespondFromKey((Int128 Key, Int128 Body)? key, out string response, bool finishes = false)
    {
        response = "";
        if (key is not { } given)
            return false;
        if (FindKey(given.Key) is { } first)
        {
            bool same = first.Body == given.Body;
            Last = same ? first.Effect : new ModelEffect();
            Last.Replayed = same;
            response = same
                ? ResultText.Head(ResultCode.Ok, true, first.Index) + first.Rows
                : Head(ResultCode.IdempotencyConflict);
            return true;
        }

        if (finishes || _keys.Count < Settings.MaxIdempotencyKeys || OldestKey is not null)
            return false;
        response = Head(ResultCode.IdempotencyFull);
        return true;
    }

    /// <summary>
    /// The idempotency key that is evicted next if the key table is full: the oldest key, or null if none is more than five
    /// minutes old.
    /// </summary>
    private Int128? OldestKey
    {
        get
        {
            var timed = _keys.Where(pair => pair.Value.Leases is null).ToList();
            if (timed.Count == 0)
                return null;
            (Int128 key, KeyRecord oldest) = timed.MinBy(pair => (pair.Value.Until, (UInt128)pair.Key));
            return oldest.Until <= Now + Settings.IdempotencyWindowMs - JobLimits.MinIdempotencyMs ? key : null;
        }
    }

    /// <summary>
    /// Returns the outcome of the first request with this key, or null if there was none or the key has expired. A key expires at
    /// the end of its window or, for a lease request, with its last lease.
    /// </summary>
    private KeyRecord? FindKey(Int128 key)
    {
        if (!_keys.TryGetValue(key, out KeyRecord? first))
            return null;
        if (first.Leases is not null)
            return ActiveLeases(first).Count > 0 ? first : null;
        if (first.Until > Now)
            return first;
        RemoveKey(key);
        return null;
    }

    private List<ModelJob> ActiveLeases(KeyRecord first) =>
        [
            .. first
                .Leases!.Where(l => Touch(l.Sequence) is { State: JobState.Leased } job && job.Fence == l.Fence)
                .Select(l => Find(l.Sequence)!),
        ];

    private void RemoveKey(Int128 key)
    {
        _keys.Remove(key, out KeyRecord? first);
        if (first!.Leases is null)
            _timers.Remove((first.Until, KeyEnds, 0, key));
    }

    private string Accept((Int128 Key, Int128 Body)? key, string rows, bool isRepeatable = false)
    {
        if (_hasDeferredItem)
            key = null;
        if (key is { } given && given.Key != _receiptOnlyKey && (!isRepeatable || _keys.Count < Settings.MaxIdempotencyKeys / 2))
            StoreKey(given.Key, given.Body, rows, null);
        return Head(ResultCode.Ok) + rows;
    }

    private void StoreKey(Int128 key, Int128 body, string rows, List<ModelJob>? leased)
    {
        if (_keys.Count >= Settings.MaxIdempotencyKeys && OldestKey is { } oldest)
            RemoveKey(oldest);
        long until = Now + Settings.IdempotencyWindowMs;
        _keys[key] = new KeyRecord(body, until, Index, rows, leased?.ConvertAll(job => (job.Sequence, job.Fence)), Last)
        {
            ActiveLeaseCount = leased?.Count ?? 0,
        };
        foreach (ModelJob job in leased ?? [])
            job.LeasedUnder = key;
        if (leased is null)
            _timers.Add((until, KeyEnds, 0, key));
    }
}
