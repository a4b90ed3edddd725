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
    private readonly KafkaClients _kafka;
    private readonly IProducer<string?, byte[]?> _producer;
    private readonly Outage _outage = new("Kafka");
    private readonly ConcurrentQueue<JobRecord> _tooLarge = new();
    private int _unconfirmed;
    private volatile Error? _rejection;

    /// <summary>Creates the producer.</summary>
    /// <param name="positions">The name of the position topic.</param>
    /// <exception cref="InvalidOperationException">A setting is unknown or has an invalid value.</exception>
    public KafkaTopic(KafkaClients kafka, string topic, string positions)
    {
        _kafka = kafka;
        _topic = topic;
        _positions = new TopicPartition(positions, 0);
        _producer = kafka.CreateProducer();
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
        using IConsumer<string, byte[]> consumer = _kafka.CreateConsumer();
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
            catch (KafkaException exception) when (IsTemporary(exception.Error))
            {
                if (_kafka.FatalError is { } fatal)
                    throw new KafkaException(fatal, exception);
                _outage.Report((exception.Error.IsLocalError ? _kafka.LastError : null) ?? exception.Error.Reason);
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            }
            catch (KafkaException exception)
            {
                string reason = $"cannot read the topic {_positions.Topic}: {exception.Error.Reason}";
                throw new KafkaException(new Error(exception.Error.Code, reason), exception);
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
            new Message<string?, byte[]?>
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
            new Message<string?, byte[]?>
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
            // A broker applies its limit to a whole batch.
            if (TrySendAlone(record, cancellationToken))
                continue;
            Colored.WriteError(
                $"job {record.Job} of queue {record.Queue} is too large for the topic and is published without its content."
            );
            if (!TrySendAlone(record.WithoutContent(), cancellationToken))
                throw new KafkaException(ErrorCode.MsgSizeTooLarge);
        }
    }

    /// <summary>librdkafka retries these errors for records, but passes them on from a request for offsets.</summary>
    private static bool IsTemporary(Error error) =>
        error.IsLocalError
        || error.Code
            is ErrorCode.LeaderNotAvailable
                or ErrorCode.NotLeaderForPartition
                or ErrorCode.OffsetNotAvailable
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.UnknownLeaderEpoch
                or ErrorCode.ReplicaNotAvailable
                or ErrorCode.BrokerNotAvailable
                or ErrorCode.KafkaStorageError
                or ErrorCode.RequestTimedOut
                or ErrorCode.NetworkException;

    /// <summary>Returns false if the record is too large. No other record may be unconfirmed.</summary>
    private bool TrySendAlone(JobRecord record, CancellationToken cancellationToken)
    {
        Send(record);
        Flush(cancellationToken);
        return !_tooLarge.TryDequeue(out _);
    }

    private void Flush(CancellationToken cancellationToken)
    {
        while (Volatile.Read(ref _unconfirmed) > 0 && _kafka.FatalError is null)
        {
            if (_producer.Flush(OperationTimeout) == 0)
                continue;
            string? partitionError = KafkaClients
                .ReadPartitions(_producer, _topic)
                .Where(partition => KafkaClients.ErrorOf(partition) is not null)
                .Select(partition => $"partition {partition.PartitionId} of topic {_topic}: {KafkaClients.ErrorOf(partition)}")
                .FirstOrDefault();
            _outage.Report(partitionError ?? _kafka.LastError ?? "no response yet");
            cancellationToken.ThrowIfCancellationRequested();
        }

        if ((_kafka.FatalError ?? _rejection) is { } rejection)
            throw new KafkaException(rejection);
        _outage.End();
    }

    private void Produce(TopicPartition to, Message<string?, byte[]?> message, JobRecord? record)
    {
        Interlocked.Increment(ref _unconfirmed);
        try
        {
            _producer.Produce(to, message, report => OnDelivery(to.Topic, report.Error, record));
        }
        catch (ProduceException<string?, byte[]?> exception)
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
        else
            _kafka.OnConfirmed();
        Interlocked.Decrement(ref _unconfirmed);
    }

    private static ConsumeResult<string, byte[]>? Consume(IConsumer<string, byte[]> consumer)
    {
        while (true)
        {
            try
            {
                return consumer.Consume(OperationTimeout);
            }
            catch (ConsumeException exception) when (exception.Error.Code == ErrorCode.GroupAuthorizationFailed)
            {
                // librdkafka always looks up the group's coordinator, but reading from a given offset does not need one.
            }
        }
    }

    private ConsumeResult<string, byte[]>? FindLast(IConsumer<string, byte[]> consumer)
    {
        try
        {
            WatermarkOffsets all = consumer.QueryWatermarkOffsets(_positions, OperationTimeout);
            if (all.High == all.Low)
                return null;
            consumer.Assign(new TopicPartitionOffset(_positions, all.High - 1));
            return Consume(consumer) ?? throw new KafkaException(ErrorCode.Local_TimedOut);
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
}
