using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Enqueues follow-up jobs in this shard on behalf of a job that finished in another shard:
/// <c>[ envelope, [ [ followUp, … ], owner?, areCancelled? ] ]</c>. See <see cref="FollowUp"/>.
/// </summary>
public ref struct FollowUpsCommand
{
    internal const int RequiredContentFields = 1;
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>The <see cref="CommandCaller.Owner"/> of the command that ended the job.</summary>
    public ulong Owner;

    /// <summary>Whether the jobs are created as cancelled, because their parent's cancellation was requested.</summary>
    public bool AreCancelled;

    public static bool TryRead(ReadOnlySpan<byte> body, out FollowUpsCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && FollowUp.TryReadAll(ref reader, out command.FollowUps)
            && (reader.TryReadAbsent(ref contentRest) || reader.TryReadUInt64(out command.Owner))
            && reader.TryReadOptionalFlag(ref contentRest, out command.AreCancelled)
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
    }
}
