using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// One attempt in a <see cref="JobView"/>: <c>[ attempt, worker|nil, startedAt, endedAt|nil, outcome, error|nil ; count ]</c>.
/// </summary>
public ref struct AttemptView
{
    internal const int RequiredFields = 6;

    public long Attempt;
    public ReadOnlySpan<byte> Worker;
    public long StartedAtMs;

    /// <summary>When the attempt ended, in Unix ms, or null while it is running.</summary>
    public long? EndedAtMs;
    public AttemptOutcome Outcome;

    /// <summary>The error, or the reason of a release.</summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>The number of consecutive releases that this entry represents, or 1 for any other outcome.</summary>
    public int Count;

    public static bool TryRead(scoped ref MessagePackReader reader, out AttemptView view)
    {
        view = new AttemptView { Count = 1 };
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadInt64(out view.Attempt)
            && reader.TryReadStringOrNil(out view.Worker)
            && reader.TryReadInt64(out view.StartedAtMs)
            && reader.TryReadInt64OrNil(out view.EndedAtMs)
            && reader.TryReadEnum(out view.Outcome)
            && reader.TryReadStringOrNil(out view.Error)
            && (reader.TryReadAbsent(ref rest) || (reader.TryReadInt32(out view.Count) && view.Count > 0))
            && reader.TryEndRecord(rest);
    }
}
