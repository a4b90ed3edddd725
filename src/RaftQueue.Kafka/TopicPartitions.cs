using Confluent.Kafka;

namespace RaftQueue.Kafka;

/// <summary>
/// Remembers the partitions of a topic in which a record has timed out, so that further records for them do not wait in the
/// forwarder's slots. An occasional record is let through as a probe, and its confirmation ends the outage. Thread-safe.
/// </summary>
internal sealed class TopicPartitions(KafkaClients kafka, IClient producer, string topic, bool probes)
{
    private const int ProbeIntervalMs = 1000;
    private const int MetadataMaxAgeMs = 3000;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Unavailable> _unavailable = [];
    private Task<IReadOnlyList<PartitionMetadata>>? _metadata;
    private long _metadataExpiresAtMs;
    private int _count;

    public string Topic => topic;

    /// <summary>Returns why a record with this key must not be sent now, or null.</summary>
    /// <param name="target">Where to send it. A record whose key does not decide that avoids the unavailable partitions.</param>
    public string? Admit(string? key, out TopicPartition target)
    {
        target = new TopicPartition(topic, Partition.Any);
        lock (_lock)
        {
            if (_unavailable.Count == 0)
                return null;
            if (key is not null && KeyPartitioner.PartitionOf(key, _count, kafka.Partitioner) is { } partition)
                return Admits(partition) ? null : _unavailable[partition].Reason;
            int first = Random.Shared.Next(_count);
            int chosen = Enumerable.Range(first, _count).Select(next => next % _count).FirstOrDefault(Admits, -1);
            target = new TopicPartition(topic, chosen);
            return chosen < 0 ? _unavailable[first].Reason : null;
        }
    }

    public void OnConfirmed(Partition partition)
    {
        lock (_lock)
        {
            if (_unavailable.Remove(partition, out Unavailable? ended))
                ended.Outage.End();
        }
    }

    /// <summary>Marks the partition as unavailable and returns the reason, or null if the topic is unreachable.</summary>
    public async Task<string?> OnTimedOutAsync(Partition partition)
    {
        string? lastError = kafka.LastError;
        IReadOnlyList<PartitionMetadata> partitions = await ReadMetadataAsync();
        if (partitions.FirstOrDefault(known => known.PartitionId == partition.Value) is not { } failed)
            return null;
        string name = $"Partition {partition.Value} of topic {topic}";
        string why = KafkaClients.ErrorOf(failed)
            ?? $"its leader, broker {failed.Leader}, has not confirmed a record, with {failed.InSyncReplicas.Length} of "
                + $"{failed.Replicas.Length} replicas in sync{(lastError is null ? "" : $": {lastError}")}";
        lock (_lock)
        {
            _count = partitions.Count;
            if (_unavailable.TryAdd(partition, new Unavailable(new Outage(name), $"{name} is not responding: {why}")))
                _unavailable[partition].Outage.Report(why);
            return _unavailable[partition].Reason;
        }
    }

    private bool Admits(int partition)
    {
        if (!_unavailable.TryGetValue(partition, out Unavailable? state))
            return true;
        if (!probes || Environment.TickCount64 < state.ProbeAtMs)
            return false;
        // The probes of all partitions together must leave most slots free.
        state.ProbeAtMs = Environment.TickCount64 + (ProbeIntervalMs * (1 + (_unavailable.Count / 10)));
        return true;
    }

    /// <summary>Shares one request between the hundreds of records that time out together.</summary>
    private Task<IReadOnlyList<PartitionMetadata>> ReadMetadataAsync()
    {
        lock (_lock)
        {
            if (_metadata is null || (_metadata.IsCompleted && Environment.TickCount64 >= _metadataExpiresAtMs))
            {
                _metadata = Task.Run(() => KafkaClients.ReadPartitions(producer, topic));
                _metadataExpiresAtMs = Environment.TickCount64 + MetadataMaxAgeMs;
            }

            return _metadata;
        }
    }

    private sealed record Unavailable(Outage Outage, string Reason)
    {
        public long ProbeAtMs { get; set; }
    }
}
