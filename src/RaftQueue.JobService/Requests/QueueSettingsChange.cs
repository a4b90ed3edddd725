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
        Queue = queue;
        buffer.Clear();
        PutQueueCommand.Write(new MessagePackWriter(buffer), default, queue, replaceAll, settings);
    }

    internal byte[] Queue { get; }
}
