using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// Reads the encoded result of a command, <c>[ code, replayed, index, body ]</c>. <see cref="Body"/> is positioned at the body,
/// which depends on the command type and result code.
/// </summary>
/// <remarks>
/// For a successful command, the body is a <see cref="SingleEnqueueView"/> (single enqueue), an array of <see cref="EnqueueRow"/>
/// (batch enqueue), an array of <see cref="GrantView"/> (lease), an array of <see cref="TokenRow"/> (ack, nack, release and
/// reschedule), an array of <see cref="ExtendRow"/> (extend), a <see cref="JobView"/> (cancel) or <c>[ created, QueueView ]</c>
/// (PutQueue). For UniqueConflict it is an array of <see cref="RejectionRow"/>. Other commands define their own bodies, and a
/// result without a body has nil.
/// </remarks>
public ref struct CommandResultReader
{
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
        if (!reader.TryReadArray(4) || !reader.TryReadEnum(out result.Code))
            return false;
        if (!reader.TryReadBool(out result.Replayed) || !reader.TryReadInt64(out long index))
            return false;
        result.Index = new LogIndex(index);
        result.Body = reader;
        return true;
    }
}
