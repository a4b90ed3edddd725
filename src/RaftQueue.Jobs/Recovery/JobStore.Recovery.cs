namespace RaftQueue.Jobs;

/// <summary>
/// The steps of a <see cref="ShardReconciliation"/> for which no command exists. They never run in a cluster. Each must be
/// followed by an entry, which writes the root page.
/// </summary>
public sealed partial class JobStore
{
    /// <summary>
    /// Skips the numbers that the lost nodes may have given to jobs and messages until <paramref name="nowMs"/>. Other shards may
    /// hold receipts and subscriptions with such numbers. Also ends a backup's pause of delivery.
    /// </summary>
    /// <param name="endMs">The time of the last entry of any shard, in Unix ms.</param>
    /// <param name="nowMs">The current time in Unix ms, at least <paramref name="endMs"/>.</param>
    internal void BeginReconciliation(long endMs, long nowMs)
    {
        _pages.BeginStep();
        Root.LastSequence += MaxIssuedWithin(nowMs - LastTimestampMs + MaxClockSkewMs);
        Root.Delivery.UntilMs = 0;
        _state.Dependencies.RenewHolds(endMs + JobLimits.DependencyHoldMs);
    }

    /// <summary>Returns whether this shard has applied a message from another shard, even if its receipt was discarded.</summary>
    internal bool HasReceived(in Views.ShardMessage message)
    {
        _pages.BeginStep();
        return _state.Receipts.WasApplied(Receipts.KeyOf(message.From.Sequence, message.From.Shard).ScopedKey);
    }

    /// <inheritdoc cref="LimitUses.CancelLoans"/>
    internal void CancelPermitLoans()
    {
        _pages.BeginStep();
        _state.LimitUses.CancelLoans(LastTimestampMs);
    }

    /// <summary>
    /// Subscribes again to dependencies in other shards whose outcome is not final, for a batch of the records after
    /// <paramref name="slot"/>. Returns the slot from which to continue, or 0 at the end.
    /// </summary>
    internal long Resubscribe(long slot)
    {
        _pages.BeginStep();
        var subscriptions = new List<(JobId, ulong)>();
        for (int i = 0; i < JobLimits.MaxMessagesInFlight && (slot = _state.Dependencies.NextRecord(slot)) != 0; i++)
        {
            DependencyRecord record = _state.Dependencies[slot];
            if (record.Job.Shard == Shard || record.IsFinal)
                continue;
            // The message that begins a lasting subscription holds a reference until it has been delivered.
            _state.Dependencies.Retain(slot);
            subscriptions.Add((record.Job, record.Number));
        }

        _dependents.Subscriptions.Send(subscriptions, static _ => AwaitMode.Lasting);
        return slot;
    }

    /// <summary>Removes the subscriptions to this shard's jobs that the subscribing shards do not have.</summary>
    internal void RemoveOrphanedSubscriptions(IReadOnlyList<JobStore> shards)
    {
        _pages.BeginStep();
        _state.Dependencies.RemoveOrphans(
            (shard, number) => shards[shard.Value]._state.Dependencies.TryFindByNumber(number, out _)
        );
    }

    /// <inheritdoc cref="NamedQueues.ListSettings"/>
    internal List<(byte[] Source, byte[] Queue)> DeadLetterSettings()
    {
        _pages.BeginStep();
        return _state.NamedQueues.ListSettings();
    }

    /// <inheritdoc cref="NamedQueues.Rebuild"/>
    internal void RebuildNamedQueues(IEnumerable<(byte[] Source, byte[] Queue)> settings)
    {
        _pages.BeginStep();
        _state.NamedQueues.Rebuild(settings);
    }

    /// <summary>Returns whether this shard knows that the secret with this id was revoked.</summary>
    internal bool KnowsRevoked(ulong secretId) => IsRevoked(secretId);

    internal List<byte[]> NamesOfLimits() => [.. _state.Limits.After([], int.MaxValue)];

    internal Limit? LimitNamed(byte[] name) => _state.Limits.Get(name);

    internal List<byte[]> NamesOfSchedules()
    {
        _pages.BeginStep();
        return [.. _state.Schedules.After([]).Select(slot => _state.Schedules.Load(slot).NameText())];
    }
}
