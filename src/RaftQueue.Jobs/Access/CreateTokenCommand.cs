using System.Diagnostics.CodeAnalysis;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Adds a secret to a named token: <c>[ envelope, token ]</c>. The result is the <see cref="AccessToken"/> with its id and
/// creation time.
/// </summary>
public static class CreateTokenCommand
{
    private const int RequiredFields = 2;

    public static void Write(in MessagePackWriter writer, AccessToken token)
    {
        ArgumentNullException.ThrowIfNull(token);
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        token.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out AccessToken? token)
    {
        token = null;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && (token = AccessToken.Read(ref reader)) is not null
            && reader.TryEndRecord(rest);
    }
}
