using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Enqueues follow-up jobs in this shard on behalf of a job that finished in another shard: <c>[ envelope, [ followUp, … ] ]</c>.
/// See <see cref="FollowUp"/>.
/// </summary>
public ref struct FollowUpsCommand
{
    private const int FieldCount = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> FollowUps;

    public static bool TryRead(ReadOnlySpan<byte> body, out FollowUpsCommand command)
    {
        command = default;
        return CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope)
            && FollowUp.TryReadAll(ref reader, out command.FollowUps);
    }
}
