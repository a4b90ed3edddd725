using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// One dependency of a job: <c>[ sequence, slot, shard, state, isOpen, result, isResultOmitted ; reason, error ]</c>.
/// </summary>
public ref struct DependencyRow
{
    internal const int RequiredFields = 7;

    public JobId Id;

    /// <summary>
    /// The state of the dependency; <see cref="JobState.Dead"/> also if it was deleted while unfinished. Null for a blocked
    /// job's unfinished dependency in another shard, whose exact state the dependent's shard does not know.
    /// </summary>
    public JobState? State;

    /// <summary>Whether the dependent job is still blocked on this dependency.</summary>
    public bool IsOpen;

    /// <summary>The dependency's result as JSON text. Empty if it has none or <see cref="IsResultOmitted"/> is true.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>The dependency has a result or an error that did not fit into the response.</summary>
    public bool IsResultOmitted;

    /// <summary>The reason and the error are set only if <see cref="State"/> is dead or cancelled.</summary>
    public JobReason Reason;
    public ReadOnlySpan<byte> Error;

    public static bool TryRead(scoped ref MessagePackReader reader, out DependencyRow row)
    {
        row = default;
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            & reader.TryReadUInt64(out ulong sequence)
            & reader.TryReadInt64(out long slot)
            & reader.TryReadInt32(out int shard)
            & reader.TryReadInt32OrNil(0, JobStates.Count - 1, out int? state)
            & reader.TryReadBool(out row.IsOpen)
            & reader.TryReadBinaryOrNil(out row.Result)
            & reader.TryReadBool(out row.IsResultOmitted);
        row.Id = new JobId(sequence, new ShardId((ushort)shard), slot);
        row.State = (JobState?)state;
        return isValid
            && (reader.TryReadAbsent(ref rest) || reader.TryReadEnum(out row.Reason))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadString(out row.Error))
            && reader.TryEndRecord(rest);
    }
}
