using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>The bodies of the commands that a node generates itself.</summary>
internal static class CommandBodies
{
    /// <summary>The body of tick and checkpoint commands.</summary>
    public static ReadOnlyMemory<byte> Empty { get; } = Write(static writer => EmptyCommand.Write(writer));

    public static ReadOnlyMemory<byte> Settings(ReplicatedSettings settings) =>
        Write(writer => SettingsCommand.Write(writer, settings));

    public static ReadOnlyMemory<byte> Write(Action<MessagePackWriter> write)
    {
        using var buffer = new PooledBuffer();
        write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }
}
