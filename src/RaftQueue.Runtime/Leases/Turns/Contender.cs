namespace RaftQueue.Runtime;

/// <summary>A queue that has waited for a named limit, and how its workers poll. Times are in Unix ms.</summary>
internal sealed class Contender(byte[] name, long createdAtMs)
{
    /// <summary>The longest pause between the requests of a queue that counts as being polled.</summary>
    public const long MaxPauseMs = 5_000;

    /// <summary>A queue must have been polled for this long, so that a single request never leaves a permit idle.</summary>
    private const long MinPollingMs = 1_000;

    private long? _pollingSinceMs;

    public byte[] Name => name;

    /// <summary>The limits that have offered the queue a permit or passed it over, and may still hold its jobs back.</summary>
    public HashSet<long> Offers { get; } = [];

    public long Party { get; set; }

    /// <summary>The queue's rank at the limit that made the latest offer.</summary>
    public long Rank { get; set; }

    public long OfferedAtMs { get; set; } = createdAtMs;

    public long PolledAtMs { get; private set; } = createdAtMs;

    /// <summary>How much longer a request would have had to wait for the latest offer that it missed.</summary>
    public long MissedByMs { get; set; } = long.MaxValue;

    /// <summary>For how long no request was open before the latest one arrived.</summary>
    public long LastPauseMs { get; set; }

    /// <summary>The latest two pauses that exceeded <see cref="MaxPauseMs"/>, or zeros.</summary>
    public (long First, long Second) LongPausesMs { get; private set; }

    /// <summary>Whether the latest request got no job.</summary>
    public bool IsIdle { get; private set; }

    public bool IsPolled(long nowMs) => nowMs - PolledAtMs <= MaxPauseMs && PolledAtMs - _pollingSinceMs >= MinPollingMs;

    public void NotePoll(bool isIdle, long nowMs)
    {
        if (nowMs - PolledAtMs > MaxPauseMs)
            (_pollingSinceMs, LongPausesMs) = (nowMs, (LongPausesMs.Second, nowMs - PolledAtMs));
        else if (nowMs - _pollingSinceMs > LongPausesMs.First + LongPausesMs.Second)
            LongPausesMs = default;
        _pollingSinceMs ??= nowMs;
        (PolledAtMs, IsIdle) = (nowMs, isIdle);
    }
}
