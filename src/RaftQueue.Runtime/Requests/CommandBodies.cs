using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>Encodes the commands that a node submits on its own initiative, rather than for a client.</summary>
internal static class CommandBodies
{
    /// <summary>
    /// The empty body of the commands that have no arguments: a tick, which fires due timers, and a checkpoint request.
    /// </summary>
    public static ReadOnlyMemory<byte> Empty { get; } = Write(static writer => EmptyCommand.Write(writer));

    public static ReadOnlyMemory<byte> Tick(int percent, int commitMs) =>
        Write(writer => TickCommand.Write(writer, percent, commitMs));

    public static ReadOnlyMemory<byte> Settings(ReplicatedSettings settings) =>
        Write(writer => SettingsCommand.Write(writer, settings));

    public static ReadOnlyMemory<byte> Write(Action<MessagePackWriter> write)
    {
        using var buffer = new PooledBuffer();
        write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }
}
