namespace RaftQueue.Runtime;

/// <summary>
/// The order in which one named limit has served its parties, which are queues and borrowing shards. Times are in Unix ms.
/// </summary>
internal sealed class LimitRotation(long limit)
{
    public long Limit => limit;

    public Dictionary<long, long> LastServed { get; } = [];

    /// <summary>A party with a lower rank has been passed over by one that was served more recently.</summary>
    public long PassedBelow { get; set; }

    /// <summary>The queue for which a turn was last reserved, unless it has used that turn.</summary>
    public Contender? Holder { get; set; }

    public long ReservedAtMs { get; set; }

    /// <summary>The period in which the holder's turn is renewed although its workers are absent.</summary>
    public (long FromMs, long UntilMs) LongTurn { get; set; }

    public long NextLongTurnAtMs { get; set; }

    public long ChangedAtMs { get; set; }

    public long RankOf(long party) => LastServed.GetValueOrDefault(party);

    public bool HasPassedOver(Contender queue) => RankOf(queue.Party) < PassedBelow;
}
