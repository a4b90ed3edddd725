using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>A request to lease jobs.</summary>
public sealed class LeaseParameters
{
    /// <summary>The queue names, in the order in which they are tried.</summary>
    public required IReadOnlyList<byte[]> Queues { get; init; }

    /// <summary>One weight per queue for weighted selection, or null to try the queues in strict order.</summary>
    public IReadOnlyList<int>? Weights { get; init; }

    public int MaxJobs { get; init; } = 1;

    /// <inheritdoc cref="LeaseCommand.Prefetch"/>
    public int Prefetch { get; init; }

    /// <summary>The maximum total size of the granted jobs. A single job may exceed it.</summary>
    public required int MaxBytes { get; init; }

    /// <summary>The lease duration, or null for the queue's default.</summary>
    public long? LeaseMs { get; init; }

    /// <summary>How long to wait for a job.</summary>
    public long WaitMs { get; init; }

    public long PullAheadMs { get; init; }

    /// <summary>The job types that may be leased in sequences, or null.</summary>
    public IReadOnlyList<string>? OrderedBatchTypes { get; init; }

    /// <inheritdoc cref="LeaseCommand.OrderedBatchSize"/>
    public int OrderedBatchSize { get; init; }

    public byte[] Worker { get; init; } = [];

    /// <summary>
    /// The acks, nacks and reschedules that the worker sent with this request, which are applied before leasing.
    /// </summary>
    public IReadOnlyList<LeaseVerbBatch> Finish { get; init; } = [];

    /// <summary>
    /// The request's idempotency key. If it is set, all queues that the request leases from must belong to one shard.
    /// </summary>
    public IdempotencyKey? Key { get; init; }

    /// <summary>
    /// The idempotency key for the acks, nacks and reschedules that accompany the lease request (<see cref="Finish"/>). It is the
    /// request's own key, paired with a hash of only those items instead of the whole request body.
    /// </summary>
    public IdempotencyKey? FinishKey { get; init; }

    /// <summary>
    /// Splits the request's ordered list of queues into runs of consecutive queues that belong to the same shard, and builds one
    /// lease command for each run.
    /// </summary>
    internal List<LeaseSegment> Segments(Caller caller, int shards, WeightedQueueSelector selector)
    {
        var segments = new List<LeaseSegment>(1);
        using var buffer = new PooledBuffer(512);
        CommandEnvelope envelope = Key is null ? default : CreateEnvelope(Key, buffer);
        envelope.Caller = caller.Encoded;
        IReadOnlyList<byte[]> queues = Weights is null ? Queues : selector.Next(Queues, Weights);
        for (int start = 0; start < queues.Count; )
        {
            ShardId shard = QueueName.ShardOf(queues[start], shards);
            int end = start + 1;
            while (end < queues.Count && QueueName.ShardOf(queues[end], shards) == shard)
                end++;
            buffer.Clear();
            WriteSegment(new MessagePackWriter(buffer), envelope, queues, start, end, MaxBytes);
            segments.Add(new LeaseSegment(shard, buffer.WrittenSpan.ToArray()));
            start = end;
        }

        return segments;
    }

    /// <summary>
    /// Creates the hashes of the idempotency key and of the request, by which a retry of the lease command is recognized. The
    /// request hash covers every parameter except the wait time, so that a retry may wait for a different time.
    /// </summary>
    private CommandEnvelope CreateEnvelope(IdempotencyKey key, PooledBuffer buffer)
    {
        WriteSegment(new MessagePackWriter(buffer), default, Queues, 0, Queues.Count, maxBytes: 0);
        var writer = new MessagePackWriter(buffer);
        foreach (int weight in Weights ?? [])
            writer.WriteInt64(weight);
        if (FinishKey is not null)
            buffer.Write(FinishKey.Envelope.BodyHash);
        return key.WithBody(buffer.WrittenSpan).Envelope;
    }

    private void WriteSegment(
        MessagePackWriter writer,
        in CommandEnvelope envelope,
        IReadOnlyList<byte[]> queues,
        int start,
        int end,
        int maxBytes
    )
    {
        LeaseCommand.WriteStart(writer, envelope, end - start, Prefetch, OrderedBatchTypes, OrderedBatchSize);
        for (int i = start; i < end; i++)
            writer.WriteString(queues[i].AsSpan());
        LeaseCommand.WriteEnd(
            writer,
            MaxJobs,
            LeaseMs,
            Worker,
            PullAheadMs,
            maxBytes,
            Prefetch,
            OrderedBatchTypes,
            OrderedBatchSize
        );
    }
}
