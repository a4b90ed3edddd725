using System.Diagnostics;
using System.Net;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using Confluent.Kafka;

namespace RaftQueue.Kafka.Tests;

/// <summary>Wraps librdkafka's mock brokers, which run in this process and create topics on demand.</summary>
internal sealed class MockKafka : IDisposable
{
    public const int BrokerCount = 3;

    private readonly IProducer<Null, Null> _brokers;
    private readonly IAdminClient _admin;

    public MockKafka()
    {
        var config = new ProducerConfig();
        config.Set("test.mock.num.brokers", $"{BrokerCount}");
        _brokers = new ProducerBuilder<Null, Null>(config).SetLogHandler((_, _) => { }).Build();
        _admin = new DependentAdminClientBuilder(_brokers.Handle).Build();
        Brokers = string.Join(
            ',',
            _admin.GetMetadata(Run.DefaultTimeout).Brokers.Select(broker => $"{broker.Host}:{broker.Port}")
        );
    }

    /// <summary>The API keys of Kafka's protocol.</summary>
    public enum Request : short
    {
        Produce = 0,
        Fetch = 1,
        ListOffsets = 2,
        FindCoordinator = 10,
        SaslHandshake = 17,
        ApiVersions = 18,
        SaslAuthenticate = 36,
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

    /// <summary>Makes the next <paramref name="count"/> requests of a kind fail.</summary>
    public unsafe void Reject(Request request, ErrorCode error, int count)
    {
        var push = (delegate* unmanaged<nint, Request, nint, ErrorCode*, void>)Export("rd_kafka_mock_push_request_errors_array");
        fixed (ErrorCode* errors = Enumerable.Repeat(error, count).ToArray())
            push(Cluster(), request, count, errors);
    }

    public void SetAvailable(bool isAvailable)
    {
        for (int broker = 1; broker <= BrokerCount; broker++)
            SetAvailable(broker, isAvailable);
    }

    public unsafe void SetAvailable(int broker, bool isAvailable)
    {
        var set = (delegate* unmanaged<nint, int, ErrorCode>)Export($"rd_kafka_mock_broker_set_{(isAvailable ? "up" : "down")}");
        // A broker that goes down closes its listener and binds the port again, and aborts the process if that fails.
        Run.WhileNoProcessStarts(() => Assert.Equal(ErrorCode.NoError, set(Cluster(), broker)));
    }

    public unsafe void CreateTopic(string topic, int partitions)
    {
        var create = (delegate* unmanaged<nint, byte*, int, int, ErrorCode>)Export("rd_kafka_mock_topic_create");
        fixed (byte* name = Encoding.UTF8.GetBytes(topic + '\0'))
            Assert.Equal(ErrorCode.NoError, create(Cluster(), name, partitions, BrokerCount));
    }

    /// <summary>Makes a broker the leader of a partition. With -1, the partition has no leader.</summary>
    public unsafe void SetLeader(string topic, int partition, int broker)
    {
        var set = (delegate* unmanaged<nint, byte*, int, int, ErrorCode>)Export("rd_kafka_mock_partition_set_leader");
        fixed (byte* name = Encoding.UTF8.GetBytes(topic + '\0'))
            Assert.Equal(ErrorCode.NoError, set(Cluster(), name, partition, broker));
    }

    public IPEndPoint AddressOf(int broker)
    {
        BrokerMetadata found = _admin.GetMetadata(Run.DefaultTimeout).Brokers.Single(each => each.BrokerId == broker);
        return new IPEndPoint(IPAddress.Parse(found.Host), found.Port);
    }

    /// <summary>Directs the clients of a broker to another port on loopback.</summary>
    public unsafe void Advertise(int broker, int port)
    {
        var set = (delegate* unmanaged<nint, int, byte*, int, void>)Export("rd_kafka_mock_broker_set_host_port");
        fixed (byte* host = "127.0.0.1\0"u8)
            set(Cluster(), broker, host, port);
    }

    /// <summary>Sets the newest version of a request that the brokers support.</summary>
    public unsafe void SetVersion(Request request, short version)
    {
        var set = (delegate* unmanaged<nint, Request, short, short, ErrorCode>)Export("rd_kafka_mock_set_apiversion");
        Assert.Equal(ErrorCode.NoError, set(Cluster(), request, 0, version));
    }

    /// <summary>Returns the partition to which librdkafka assigns each key in a new topic.</summary>
    public async Task<int[]> PartitionsOfAsync(string[] keys, int partitions, string partitioner)
    {
        string topic = Guid.NewGuid().ToString();
        CreateTopic(topic, partitions);
        var config = new ProducerConfig { BootstrapServers = Brokers };
        config.Set("partitioner", partitioner);
        using IProducer<string, Null> producer = new ProducerBuilder<string, Null>(config).Build();
        return await Task.WhenAll(
            keys.Select(async key =>
                (await producer.ProduceAsync(topic, new Message<string, Null> { Key = key })).Partition.Value
            )
        );
    }

    /// <summary>Confluent.Kafka does not wrap the mock API, and it loads one of several builds of librdkafka.</summary>
    private static nint Export(string function)
    {
        using var process = Process.GetCurrentProcess();
        ProcessModule library = process
            .Modules.Cast<ProcessModule>()
            .First(module => module.ModuleName.Contains("librdkafka", StringComparison.Ordinal));
        return NativeLibrary.GetExport(NativeLibrary.Load(library.FileName), function);
    }

    private unsafe nint Cluster()
    {
        PropertyInfo property = typeof(Handle).GetProperty(
            "LibrdkafkaHandle",
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic
        )!;
        var client = (SafeHandle)property.GetValue(_brokers.Handle)!;
        return ((delegate* unmanaged<nint, nint>)Export("rd_kafka_handle_mock_cluster"))(client.DangerousGetHandle());
    }
}
