namespace RaftQueue.Jobs.Statistics;

/// <summary>The immutable statistics of one queue or job type, which any thread may read.</summary>
/// <param name="Type">The job type, which is empty for jobs without a type, or null for the whole queue.</param>
/// <param name="DroppedUntilMs">Statistics up to this Unix time may have been dropped to save memory. 0 if none were.</param>
/// <param name="LastFailed">The job of the type's most recent failed attempt, if any.</param>
public sealed record SeriesSnapshot(
    byte[] Queue,
    byte[]? Type,
    ReadOnlyMemory<byte> Records,
    long DroppedUntilMs,
    JobId LastFailed = default
)
{
    public bool HasRecordBefore(long timeMs)
    {
        var records = new Series.Reader(Records.Span);
        return records.MoveNext() && records.TimeMs < timeMs;
    }

    /// <summary>Adds the period's records to the total and, unless <paramref name="steps"/> is null, to their steps.</summary>
    public void AddTo(Period period, Tally total, Tally[]? steps = null)
    {
        for (var records = new Series.Reader(Records.Span); records.MoveNext(); )
        {
            if (records.TimeMs < period.FromMs)
                continue;
            total.AddEncoded(records.Encoded);
            steps?[(records.TimeMs - period.FromMs) / period.StepMs].AddEncoded(records.Encoded);
        }
    }
}
