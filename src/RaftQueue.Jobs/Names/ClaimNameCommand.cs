using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Stores the claim in its envelope: <c>[ envelope ]</c>.</summary>
public static class ClaimNameCommand
{
    private const int RequiredFields = 1;

    public static void Write(in MessagePackWriter writer, NameClaim claim) =>
        new CommandEnvelope { Claim = claim }.WriteStart(writer, RequiredFields);

    public static bool TryRead(ReadOnlySpan<byte> body, out NameClaim claim)
    {
        bool isRead =
            CommandEnvelope.TryBegin(
                body,
                RequiredFields,
                out MessagePackReader reader,
                out int rest,
                out CommandEnvelope envelope
            ) && reader.TryEndRecord(rest);
        claim = envelope.Claim;
        return isRead;
    }
}
