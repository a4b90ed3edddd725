using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>New settings for a queue.</summary>
public sealed class QueueSettingsChange : EncodedRequest
{
    /// <summary>Encodes the change into <paramref name="buffer"/>.</summary>
    /// <param name="replaceAll">Whether the settings replace the existing ones instead of being merged into them.</param>
    /// <param name="settings">An encoded map, as described for <see cref="PutQueueCommand"/>.</param>
    public QueueSettingsChange(PooledBuffer buffer, byte[] queue, bool replaceAll, ReadOnlySpan<byte> settings)
        : base(buffer)
    {
        (Queue, DeadLetterQueue) = (queue, DeadLetterQueueOf(settings));
        buffer.Clear();
        PutQueueCommand.Write(new MessagePackWriter(buffer), default, queue, replaceAll, settings);
    }

    internal byte[] Queue { get; }

    /// <summary>The dead letter queue that this change sets, or null if it sets none.</summary>
    internal byte[]? DeadLetterQueue { get; }

    private static byte[]? DeadLetterQueueOf(ReadOnlySpan<byte> settings)
    {
        var reader = new MessagePackReader(settings);
        Invariant.That(reader.TryReadMapHeader(out int count), "locally encoded settings are a map");
        byte[]? target = null;
        for (; count > 0; count--)
        {
            Invariant.That(reader.TryReadString(out ReadOnlySpan<byte> name), "the name of a setting is a string");
            if (name.SequenceEqual("deadLetterQueue"u8) && reader.TryReadString(out ReadOnlySpan<byte> queue))
                target = queue.ToArray();
            else
                Invariant.That(reader.TrySkip(), "a setting has a value");
        }

        return target;
    }
}
