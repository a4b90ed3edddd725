using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Another shard reports the status of a job that this shard subscribed to with an <see cref="AwaitCommand"/>:
/// <c>[ envelope, [ number, version, status, wasCancelled, result ] ]</c>.
/// </summary>
public ref struct DependencyChangedCommand
{
    private const int RequiredFields = 2;
    private const int RequiredContentFields = 5;

    public CommandEnvelope Envelope;

    /// <summary>The subscription number that this shard chose in its <see cref="AwaitCommand"/>.</summary>
    public ulong Number;

    /// <summary>
    /// Orders the status reports about one dependency. Each report has a greater version than all earlier ones.
    /// </summary>
    public ulong Version;
    public DependencyStatus Status;

    /// <summary>Whether the dependency most recently failed by being cancelled, as opposed to becoming a dead job.</summary>
    public bool WasCancelled;

    /// <summary>The job's result as JSON text, or empty if it has none.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>
    /// Writes the command without its idempotency envelope, which is added when the message is sent to the other shard.
    /// </summary>
    public readonly void WriteContent(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteUInt64(Number);
        writer.WriteUInt64(Version);
        writer.WriteInt64((byte)Status);
        writer.WriteBool(WasCancelled);
        writer.WriteBinaryOrNil(Result);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DependencyChangedCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && reader.TryReadUInt64(out command.Number)
            && reader.TryReadUInt64(out command.Version)
            && reader.TryReadEnum(out command.Status)
            && reader.TryReadBool(out command.WasCancelled)
            && reader.TryReadBinaryOrNil(out command.Result)
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
    }
}
