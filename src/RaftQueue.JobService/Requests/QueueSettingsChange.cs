using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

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
        (Queue, DeadLetterQueue) = (queue, PutQueueCommand.DeadLetterQueueOf(settings));
        buffer.Clear();
        PutQueueCommand.Write(new MessagePackWriter(buffer), default, queue, replaceAll, settings);
    }

    internal byte[] Queue { get; }

    /// <summary>The dead letter queue that this change sets, or null if it sets none.</summary>
    internal byte[]? DeadLetterQueue { get; }
}
