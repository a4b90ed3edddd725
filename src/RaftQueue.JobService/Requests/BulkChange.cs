using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>An action on all jobs that match a filter.</summary>
public sealed class BulkChange : EncodedRequest
{
    /// <summary>Encodes the change into <paramref name="buffer"/>. <paramref name="to"/> is the destination of a move.</summary>
    public BulkChange(PooledBuffer buffer, IdempotencyKey? key, BulkAction action, scoped in JobFilter filter, byte[]? to = null)
        : base(buffer)
    {
        (Queue, To) = (filter.Queue.ToArray(), to ?? []);
        SearchesPayloads = filter.SearchesPayloads;
        buffer.Clear();
        BulkCommand.Write(new MessagePackWriter(buffer), IdempotencyKey.EnvelopeOf(key), action, filter, to);
    }

    /// <summary>Encodes the cancellation of those jobs of a tree that match a filter.</summary>
    public BulkChange(PooledBuffer buffer, IdempotencyKey? key, JobId tree, scoped in JobFilter filter)
        : base(buffer)
    {
        (Queue, To, Tree, SearchesPayloads) = (filter.Queue.ToArray(), [], tree, filter.SearchesPayloads);
        buffer.Clear();
        CancelTreeCommand.Write(new MessagePackWriter(buffer), IdempotencyKey.EnvelopeOf(key), tree, filter);
    }

    /// <summary>The root of the tree to cancel, if any.</summary>
    public JobId? Tree { get; }

    /// <summary>The queue that the filter selects, or empty for all queues.</summary>
    internal byte[] Queue { get; }

    /// <summary>The destination of a move, or empty.</summary>
    internal byte[] To { get; }

    internal bool SearchesPayloads { get; }
}
