using System.Text;
using Confluent.Kafka;

namespace RaftQueue.Kafka.Tests;

/// <summary>Wraps librdkafka's mock brokers, which run in this process and create topics on demand.</summary>
internal sealed class MockKafka : IDisposable
{
    private readonly IProducer<Null, Null> _brokers;
    private readonly IAdminClient _admin;

    public MockKafka()
    {
        var config = new ProducerConfig();
        config.Set("test.mock.num.brokers", "3");
        _brokers = new ProducerBuilder<Null, Null>(config).Build();
        _admin = new DependentAdminClientBuilder(_brokers.Handle).Build();
        Brokers = string.Join(
            ',',
            _admin.GetMetadata(Run.DefaultTimeout).Brokers.Select(broker => $"{broker.Host}:{broker.Port}")
        );
    }

    public string Brokers { get; }

    public void Dispose()
    {
        _admin.Dispose();
        _brokers.Dispose();
    }

    /// <summary>Reads a topic from the beginning until <paramref name="isEnough"/> returns true.</summary>
    public async Task<IReadOnlyList<Message<string, string>>> ReadAsync(
        string topic,
        Func<IReadOnlyList<Message<string, string>>, bool> isEnough
    )
    {
        var config = new ConsumerConfig { BootstrapServers = Brokers, GroupId = "test" };
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(config).Build();
        consumer.Assign(
            _admin
                .GetMetadata(topic, Run.DefaultTimeout)
                .Topics[0]
                .Partitions.Select(partition => new TopicPartitionOffset(topic, partition.PartitionId, Offset.Beginning))
        );
        var records = new List<Message<string, string>>();
        await Run.UntilAsync($"{topic} contains all expected records", () =>
        {
            while (consumer.Consume(TimeSpan.FromMilliseconds(100)) is { } next)
                records.Add(next.Message);
            return Task.FromResult(isEnough(records));
        });
        return records;
    }

    public static string Header(Message<string, string> record, string name) =>
        Encoding.UTF8.GetString(record.Headers.GetLastBytes(name));
}
