using System.Collections.Concurrent;
using System.Text;
using Confluent.Kafka;
using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>
/// Writes to the topic for finished jobs, and to a second topic whose last record stores the event position up to which jobs have
/// been published. Not thread-safe.
/// </summary>
internal sealed class KafkaTopic : IDisposable
{
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(5);

    private readonly string _topic;
    private readonly TopicPartition _positions;
    private readonly ClientConfig _settings;
    private readonly IProducer<string, byte[]> _producer;
    private readonly Outage _outage = new("Kafka");
    private readonly ConcurrentQueue<JobRecord> _tooLarge = new();
    private int _unconfirmed;
    private volatile Error? _rejection;
    private volatile string? _lastError;

    /// <summary>Creates the producer.</summary>
    /// <param name="positions">The name of the position topic.</param>
    /// <param name="settings">Additional librdkafka settings, by name.</param>
    /// <exception cref="InvalidOperationException">A setting is unknown or has an invalid value.</exception>
    public KafkaTopic(KafkaAddress address, string positions, IDictionary<string, string> settings)
    {
        _topic = address.Topic;
        _positions = new TopicPartition(positions, 0);
        _settings = new ClientConfig(settings) { BootstrapServers = address.Brokers };
        var config = new ProducerConfig(_settings)
        {
            // Allow only one request to Kafka in flight. With several, a rejected request could reorder the records of a key, or
            // the rejected records could be mistaken for stored ones.
            EnableIdempotence = true,
            MaxInFlight = 1,
            MessageTimeoutMs = 0, // no timeout, so that the producer waits for an unavailable broker
        };
        // assigns keys to the same partitions as Kafka's Java client
        config.Partitioner ??= Confluent.Kafka.Partitioner.Murmur2Random;
        // a job's payload and result may each be 1 MiB, or more if the cluster is configured for it
        config.MessageMaxBytes ??= 100_000_000;
        // keep batches small, because a broker rejects all records of a batch that exceeds its size limit
        config.BatchSize ??= 100_000;
        _producer = new ProducerBuilder<string, byte[]>(config).SetErrorHandler(OnError).SetLogHandler(IgnoreLog).Build();
    }

    public void Dispose()
    {
        _producer.Flush(OperationTimeout); // Delivers pending records, such as the last position.
        _producer.Dispose();
    }

    /// <summary>
    /// Reads the position in the cluster's event stream that <see cref="SavePosition"/> saved last. Returns null if there is
    /// none, or if it was saved for another cluster or set of queues (identified by <c>relay</c>).
    /// </summary>
    /// <exception cref="KafkaException">The position topic cannot be read.</exception>
    public async Task<(string Event, DateTimeOffset At)?> FindPositionAsync(string relay, CancellationToken cancellationToken)
    {
        // the client requires a group id, but the group is never joined
        var config = new ConsumerConfig(_settings) { GroupId = "raftqueue-kafka", EnableAutoCommit = false };
        using IConsumer<string, byte[]> consumer = new ConsumerBuilder<string, byte[]>(config)
            .SetErrorHandler(OnError)
            .SetLogHandler(IgnoreLog)
            .Build();
        while (true)
        {
            try
            {
                ConsumeResult<string, byte[]>? last = FindLast(consumer);
                _outage.End();
                return last?.Message.Key == relay
                    ? (Encoding.UTF8.GetString(last.Message.Value), last.Message.Timestamp.UtcDateTime)
                    : null;
            }
            catch (KafkaException exception)
                when (exception.Error.IsLocalError
                    || exception.Error.Code is ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderForPartition
                )
            {
                _outage.Report(_lastError ?? exception.Error.Reason);
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            }
        }
    }

    /// <summary>
    /// Saves the position in the cluster's event stream, and its time, up to which Kafka has stored all finished jobs. A restart
    /// resumes from there, so if this record is lost, some jobs are published again.
    /// </summary>
    public void SavePosition(string relay, string afterEvent, DateTimeOffset at) =>
        Produce(
            _positions,
            new Message<string, byte[]>
            {
                Key = relay,
                Value = Encoding.UTF8.GetBytes(afterEvent),
                Timestamp = new Timestamp(at),
            },
            record: null
        );

    public void Send(JobRecord record)
    {
        var headers = new Headers
        {
            { "job", Encoding.UTF8.GetBytes(record.Job) },
            { "state", Encoding.UTF8.GetBytes(record.State) },
        };
        if (record.Version is not null)
            headers.Add("version", Encoding.UTF8.GetBytes(record.Version));
        Produce(
            new TopicPartition(_topic, Partition.Any),
            new Message<string, byte[]>
            {
                Key = record.Key,
                Value = record.Value,
                Headers = headers,
            },
            record
        );
    }

    /// <summary>
    /// Waits, without a timeout, until all sent records are stored. A job that is too large for the topic is stored without its
    /// content.
    /// </summary>
    /// <exception cref="KafkaException">A record was rejected for another reason.</exception>
    public void Confirm(CancellationToken cancellationToken)
    {
        Flush(cancellationToken);
        JobRecord[] tooLarge = [.. _tooLarge];
        _tooLarge.Clear();
        foreach (JobRecord record in tooLarge)
        {
            Colored.WriteError(
                $"job {record.Job} of queue {record.Queue} is too large for the topic and is published without its content."
            );
            Send(record.WithoutContent());
        }

        if (tooLarge.Length > 0)
            Flush(cancellationToken);
        if (!_tooLarge.IsEmpty)
            throw new KafkaException(ErrorCode.MsgSizeTooLarge);
    }

    private void Flush(CancellationToken cancellationToken)
    {
        while (Volatile.Read(ref _unconfirmed) > 0)
        {
            if (_producer.Flush(OperationTimeout) == 0)
                continue;
            _outage.Report(_lastError ?? "no response yet");
            cancellationToken.ThrowIfCancellationRequested();
        }

        if (_rejection is { } rejection)
            throw new KafkaException(rejection);
        _lastError = null;
        _outage.End();
    }

    private void Produce(TopicPartition to, Message<string, byte[]> message, JobRecord? record)
    {
        Interlocked.Increment(ref _unconfirmed);
        try
        {
            _producer.Produce(to, message, report => OnDelivery(to.Topic, report.Error, record));
        }
        catch (ProduceException<string, byte[]> exception)
        {
            OnDelivery(to.Topic, exception.Error, record);
        }
    }

    private void OnDelivery(string topic, Error error, JobRecord? record)
    {
        if (error.Code == ErrorCode.MsgSizeTooLarge && record is not null)
            _tooLarge.Enqueue(record);
        else if (error.IsError)
            _rejection ??= new Error(error.Code, $"topic {topic}: {error.Reason}");
        Interlocked.Decrement(ref _unconfirmed);
    }

    private ConsumeResult<string, byte[]>? FindLast(IConsumer<string, byte[]> consumer)
    {
        try
        {
            WatermarkOffsets all = consumer.QueryWatermarkOffsets(_positions, OperationTimeout);
            if (all.High == all.Low)
                return null;
            consumer.Assign(new TopicPartitionOffset(_positions, all.High - 1));
            return consumer.Consume(OperationTimeout) ?? throw new KafkaException(ErrorCode.Local_TimedOut);
        }
        catch (KafkaException exception)
            when (exception.Error.Code
                    is ErrorCode.UnknownTopicOrPart
                        or ErrorCode.Local_UnknownTopic
                        or ErrorCode.Local_UnknownPartition
            )
        {
            return null;
        }
    }

    /// <summary>
    /// Records the last error, except for "all brokers are down", which is less informative than the preceding error.
    /// </summary>
    private void OnError(IClient client, Error error)
    {
        if (error.Code != ErrorCode.Local_AllBrokersDown)
            _lastError = error.Reason;
        if (error.IsFatal)
            // Remember the fatal error, because the pending records now fail with errors that do not name the cause.
            _rejection ??= error;
    }

    /// <summary>Discards librdkafka's log, because everything relevant is also reported as an error.</summary>
    private static void IgnoreLog(IClient client, LogMessage message) { }
}
