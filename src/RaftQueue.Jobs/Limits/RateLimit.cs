using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A rate limit. At most <see cref="Permits"/> jobs start in any interval of <see cref="PerMs"/>, which
/// <see cref="StartHistory"/> enforces, and at most <see cref="Burst"/> start together, which an integer token bucket
/// enforces.
/// </summary>
/// <remarks>
/// The bucket refills 25% faster than the nominal rate, so that a job that starts slightly late does not waste a permit. Its
/// state is the debt, the amount consumed and not yet refilled: a job costs <see cref="PerMs"/>, and every millisecond repays
/// <see cref="RefillPerMs"/>. A full bucket has no debt.
/// </remarks>
public sealed record RateLimit(long Permits, long PerMs, long Burst)
{
    /// <summary>
    /// The upper bound for both <c>Permits</c> and <c>Burst</c>. It keeps the consumed amount of the token bucket within 63 bits,
    /// even for the longest interval.
    /// </summary>
    public const long MaxPermits = 1_000_000;

    /// <summary>
    /// Reads a map with <c>permits</c>, <c>perMs</c> and <c>burst</c>. If <c>burst</c> is absent or nil, it defaults to a tenth
    /// of <c>permits</c>. Returns false if the map is malformed or a value is out of range.
    /// </summary>
    public static bool TryRead(ref MessagePackReader reader, out RateLimit? rate)
    {
        rate = null;
        if (!reader.TryReadMapHeader(out int count))
            return false;
        long permits = 0;
        long perMs = 0;
        long burst = 0;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadText(out string? name))
                return false;
            if (reader.TryReadNil())
                continue;
            if (!reader.TryReadDuration(out long value) || value == 0)
                return false;
            switch (name)
            {
                case "permits":
                    permits = value;
                    break;
                case "perMs":
                    perMs = value;
                    break;
                case "burst":
                    burst = value;
                    break;
                default:
                    return false;
            }
        }

        if (burst == 0)
            burst = Math.Max(1, permits / 10);
        rate = new RateLimit(permits, perMs, burst);
        return permits is > 0 and <= MaxPermits && burst <= MaxPermits && perMs > 0;
    }

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteMapHeader(3);
        writer.WriteString("permits"u8);
        writer.WriteInt64(Permits);
        writer.WriteString("perMs"u8);
        writer.WriteInt64(PerMs);
        writer.WriteString("burst"u8);
        writer.WriteInt64(Burst);
    }

    private long RefillPerMs => Permits + (Permits / 4);

    /// <summary>
    /// Returns the rate limit's debt (the amount consumed from its token bucket and not yet refilled) after another
    /// <paramref name="elapsedMs"/> of refilling.
    /// </summary>
    public long DebtAfter(long debt, long elapsedMs) => elapsedMs > debt / RefillPerMs ? 0 : debt - (elapsedMs * RefillPerMs);

    /// <summary>
    /// Returns how many jobs may start immediately. <c>debt</c> is how much of the token bucket is currently consumed.
    /// </summary>
    public long Available(long debt) => ((Burst * PerMs) - debt) / PerMs;

    /// <summary>
    /// Returns the milliseconds until the next job may start, or 0 if one may start now. <c>debt</c> is how much of the token
    /// bucket has been consumed and not yet refilled.
    /// </summary>
    public long MsUntilNext(long debt)
    {
        long excess = debt - ((Burst - 1) * PerMs);
        return excess <= 0 ? 0 : (excess + RefillPerMs - 1) / RefillPerMs;
    }
}
