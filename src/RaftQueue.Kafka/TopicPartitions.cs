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

    /// <summary>A probe delays its record, so a record that another partition could take is rarely used as one.</summary>
    private const int AvoidableProbeIntervalMs = 60_000;

    /// <summary>For this long after a timeout, records without a key name their partition, to find the one that fails.</summary>
    private const int ChooseForMs = 60_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Unavailable> _unavailable = [];
    private Task<IReadOnlyList<PartitionMetadata>>? _metadata;
    private long _metadataExpiresAtMs;
    private long _choosesUntilMs;
    private int _count;

    public string Topic => topic;

    /// <summary>Returns why a record with this key must not be sent now, or null.</summary>
    /// <param name="target">Where to send it. A record whose key does not decide that avoids the unavailable partitions.</param>
    public string? Admit(string? key, out TopicPartition target)
    {
        target = new TopicPartition(topic, Partition.Any);
        lock (_lock)
        {
            if (_unavailable.Count == 0 && Environment.TickCount64 >= _choosesUntilMs)
                return null;
            if (PartitionOf(key, _count) is { } partition)
                return Admits(partition, ProbeIntervalMs) ? null : _unavailable[partition].Reason;
            int first = Random.Shared.Next(_count);
            int chosen = Enumerable
                .Range(first, _count)
                .Select(next => next % _count)
                .FirstOrDefault(next => Admits(next, AvoidableProbeIntervalMs), -1);
            target = new TopicPartition(topic, chosen < 0 ? first : chosen);
            return chosen >= 0 || Admits(first, ProbeIntervalMs) ? null : _unavailable[first].Reason;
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
    /// <param name="target">The record's target, because librdkafka does not report the partition of a timeout.</param>
    public async Task<string?> OnTimedOutAsync(string? key, TopicPartition target)
    {
        string? lastError = kafka.LastError;
        IReadOnlyList<PartitionMetadata> partitions = await ReadMetadataAsync();
        if (partitions.Count == 0)
            return null;
        lock (_lock)
            (_count, _choosesUntilMs) = (partitions.Count, Environment.TickCount64 + ChooseForMs);
        int partition = PartitionOf(key, partitions.Count) ?? target.Partition.Value;
        if (partitions.FirstOrDefault(known => known.PartitionId == partition) is not { } failed)
            return $"A partition of topic {topic} is not responding.";
        string name = $"Partition {partition} of topic {topic}";
        string why = KafkaClients.ErrorOf(failed)
            ?? $"its leader, broker {failed.Leader}, has not confirmed a record, with {failed.InSyncReplicas.Length} of "
                + $"{failed.Replicas.Length} replicas in sync{(lastError is null ? "" : $": {lastError}")}";
        lock (_lock)
        {
            _unavailable.TryAdd(partition, new Unavailable(new Outage(name)));
            _unavailable[partition].Outage.Report(why);
            return _unavailable[partition].Reason = $"{name} is not responding: {why}";
        }
    }

    private int? PartitionOf(string? key, int count) =>
        key is null ? null : KeyPartitioner.PartitionOf(key, count, kafka.Partitioner);

    private bool Admits(int partition, int probeIntervalMs)
    {
        if (!_unavailable.TryGetValue(partition, out Unavailable? state))
            return true;
        // The interval grows, so that the probes of all partitions together leave most slots free.
        if (!probes || Environment.TickCount64 - state.ProbedAtMs < probeIntervalMs * (1L + (_unavailable.Count / 10)))
            return false;
        state.ProbedAtMs = Environment.TickCount64;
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

    private sealed record Unavailable(Outage Outage)
    {
        public string Reason { get; set; } = "";

        public long ProbedAtMs { get; set; } = Environment.TickCount64;
    }
}
