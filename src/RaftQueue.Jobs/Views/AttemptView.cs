using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// One attempt in a <see cref="JobView"/>: <c>[ attempt, worker|nil, startedAt, endedAt|nil, outcome, error|nil ]</c>.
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
    public ReadOnlySpan<byte> Error;

    public static bool TryRead(scoped ref MessagePackReader reader, out AttemptView view)
    {
        view = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadInt64(out view.Attempt)
            && reader.TryReadStringOrNil(out view.Worker)
            && reader.TryReadInt64(out view.StartedAtMs)
            && reader.TryReadInt64OrNil(out view.EndedAtMs)
            && reader.TryReadEnum(out view.Outcome)
            && reader.TryReadStringOrNil(out view.Error)
            && reader.TryEndRecord(rest);
    }
}
