using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// Reads the encoded result of a command, <c>[ code, replayed, index, body ]</c>. <see cref="Body"/> is positioned at the body,
/// which depends on the command type and result code.
/// </summary>
/// <remarks>
/// For a successful command, the body is a <see cref="SingleEnqueueView"/> (single enqueue), a <see cref="JobView"/> (cancel),
/// <c>[ created, QueueView ]</c> (PutQueue), or rows of <see cref="EnqueueRow"/> (batch enqueue), <see cref="GrantView"/>
/// (lease), <see cref="LeaseVerbRow"/> (ack, nack, release and reschedule) or <see cref="ExtendRow"/> (extend).
/// For UniqueConflict, it has rows of <see cref="RejectionRow"/>.
/// Other commands define their own bodies, and a result without a body has nil.
/// </remarks>
public ref struct CommandResultReader
{
    internal const int RequiredFields = 4;

    public ResultCode Code;

    /// <summary>Whether this is the stored outcome of an earlier request with the same idempotency key.</summary>
    public bool Replayed;

    /// <summary>
    /// The log index at which the command took effect. For a replayed result, this is the index of the original request.
    /// </summary>
    public LogIndex Index;
    public MessagePackReader Body;

    public static bool TryRead(ReadOnlySpan<byte> encoded, out CommandResultReader result)
    {
        result = default;
        var reader = new MessagePackReader(encoded);
        if (!reader.TryReadRecordHeader(RequiredFields, out _) || !reader.TryReadEnum(out result.Code))
            return false;
        if (!reader.TryReadBool(out result.Replayed) || !reader.TryReadInt64(out long index))
            return false;
        result.Index = new LogIndex(index);
        result.Body = reader;
        return true;
    }
}
