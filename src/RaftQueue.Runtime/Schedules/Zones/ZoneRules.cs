namespace RaftQueue.Runtime;

/// <summary>A time zone's offsets from UTC. All times are Unix milliseconds. Immutable.</summary>
public abstract class ZoneRules
{
    /// <summary>Returns the offset at a time, and a later time until before which that offset stays the same.</summary>
    public abstract (long OffsetMs, long UntilMs) OffsetAt(long timeMs);

    public static ZoneRules Utc { get; } = new FixedOffset(0);

    internal sealed class FixedOffset(long offsetMs) : ZoneRules
    {
        public override (long OffsetMs, long UntilMs) OffsetAt(long timeMs) => (offsetMs, long.MaxValue);
    }
}
