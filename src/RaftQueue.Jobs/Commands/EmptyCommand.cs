using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>The body of <see cref="CommandType.Checkpoint"/> and of a standard tick: a record without fields.</summary>
public static class EmptyCommand
{
    public static void Write(in MessagePackWriter writer) => writer.WriteRecordHeader(0);
}
