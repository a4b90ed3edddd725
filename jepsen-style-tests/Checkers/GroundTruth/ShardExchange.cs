using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>A message between shards, or the sender's confirmation that a message was received.</summary>
/// <param name="Type">The type of the message; <see cref="CommandType.Delivered"/> for a confirmation.</param>
/// <param name="Sender">The shard that sent the message.</param>
/// <param name="Number">The sequence number that the sending shard assigned to the message.</param>
public readonly record struct ShardExchange(CommandType Type, ShardId Sender, ulong Number)
{
    /// <summary>
    /// Parses a command from a shard's log as a message from another shard or as a delivery confirmation. Returns null for any
    /// other command, and for a message without an idempotency key.
    /// </summary>
    public static ShardExchange? Read(ShardId shard, CommandType type, ReadOnlySpan<byte> body)
    {
        if (type == CommandType.Delivered)
        {
            Require.Readable(DeliveredCommand.TryRead(body, out DeliveredCommand delivered));
            return new ShardExchange(type, shard, delivered.Sequence);
        }

        if (!type.IsShardMessage() || !CommandEnvelope.TryRead(body, out CommandEnvelope envelope) || !envelope.HasKey)
            return null;
        ReadOnlySpan<byte> key = envelope.ScopedKey;
        return new ShardExchange(
            type,
            new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(key[(sizeof(ulong) + sizeof(uint))..])),
            BinaryPrimitives.ReadUInt64LittleEndian(key)
        );
    }

    public override string ToString() => $"{Type} message {Number} of shard {Sender}";
}
