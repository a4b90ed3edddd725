namespace RaftQueue.Storage;

/// <summary>
/// The result of <see cref="Recovery"/>. Everything before <see cref="End"/>, which is in the store's newest segment, is durable.
/// </summary>
internal sealed record RecoveredLog(
    ReplayedShard[] Shards,
    SegmentStore Store,
    WalPosition End,
    IReadOnlyList<WalCorruption> Corruptions,
    bool WasEmpty
);
