using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using static RaftQueue.Kafka.Tests.BrokerListener;

namespace RaftQueue.Kafka.Tests;

/// <summary>
/// A topic behind a proxy that validates batches as Apache Kafka does, because the mock brokers accept all of them. It rejects a
/// whole batch that exceeds <c>max.message.bytes</c>, or that has a record without a key, like a compacted topic.
/// </summary>
internal sealed class StrictTopic : IAsyncDisposable
{
    public const int MaxMessageBytes = 4000;

    private const int Broker = 1;
    private const int BatchHeaderBytes = 61;

    /// <summary>The only version of the Produce request that names invalid records and has no compact encoding.</summary>
    private const short ProduceVersion = 8;

    private readonly IPEndPoint _broker;
    private readonly BrokerListener _proxy;
    private int _rejectedBatches;

    public StrictTopic(MockKafka kafka, string name, int partitions = 1)
    {
        kafka.CreateTopic(name, partitions);
        for (int partition = 0; partition < partitions; partition++)
            kafka.SetLeader(name, partition, Broker);
        kafka.SetVersion(MockKafka.Request.Produce, ProduceVersion);
        _broker = kafka.AddressOf(Broker);
        _proxy = new BrokerListener(ServeAsync);
        kafka.Advertise(Broker, _proxy.Port);
    }

    /// <summary>The number of rejected batches that had several records.</summary>
    public int RejectedBatches => Volatile.Read(ref _rejectedBatches);

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    private static List<int> FindKeylessRecords(byte[] batch)
    {
        List<int> keyless = [];
        using var reader = new BinaryReader(new MemoryStream(batch[BatchHeaderBytes..]));
        for (int index = 0; reader.BaseStream.Position < reader.BaseStream.Length; index++)
        {
            long end = ReadVarint() + reader.BaseStream.Position;
            _ = (reader.ReadByte(), ReadVarint(), ReadVarint()); // the attributes, the timestamp and the offset
            if (ReadVarint() < 0)
                keyless.Add(index);
            reader.BaseStream.Position = end;
        }

        return keyless;

        long ReadVarint()
        {
            long zigzag = reader.Read7BitEncodedInt64();
            return (zigzag >> 1) ^ -(zigzag & 1);
        }
    }

    private async Task ServeAsync(Stream client, CancellationToken cancellationToken)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(_broker, cancellationToken);
        while (true)
        {
            byte[] request = await ReadFrameAsync(client, cancellationToken);
            byte[]? response = KindOf(request) == MockKafka.Request.Produce ? Validate(request) : null;
            if (response is null)
            {
                await WriteFrameAsync(connection.GetStream(), request, cancellationToken);
                response = await ReadFrameAsync(connection.GetStream(), cancellationToken);
            }

            await WriteFrameAsync(client, response, cancellationToken);
        }
    }

    /// <summary>Returns the rejection of a Produce request, or null. librdkafka sends one batch per request.</summary>
    private byte[]? Validate(byte[] request)
    {
        // The header ends with the client id. The transactional id, the acks and the timeout precede the topics.
        int topics = SkipText(SkipText(8)) + 6;
        int batchLength = SkipText(topics + 4) + 8;
        byte[] batch = request[(batchLength + 4)..];
        Assert.Equal(batch.Length, BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(batchLength)));
        bool isTooLarge = batch.Length > MaxMessageBytes;
        List<int> invalid = isTooLarge ? [] : FindKeylessRecords(batch);
        if (!isTooLarge && invalid.Count == 0)
            return null;
        if (BinaryPrimitives.ReadInt32BigEndian(batch.AsSpan(BatchHeaderBytes - 4)) > 1)
            Interlocked.Increment(ref _rejectedBatches);
        byte[] noMessage = Int16(-1);
        return ResponseTo(
            request,
            [
                .. request[topics..batchLength], // the topic and the partition
                .. Int16((int)(isTooLarge ? ErrorCode.MsgSizeTooLarge : ErrorCode.InvalidRecord)),
                .. Enumerable.Repeat(byte.MaxValue, 3 * sizeof(long)), // no offsets and no time
                .. Int32(invalid.Count),
                .. invalid.SelectMany(index => Int32(index).Concat(noMessage)),
                .. noMessage,
                .. Int32(0), // no throttling
            ]
        );

        int SkipText(int offset) => offset + 2 + Math.Max(0, (int)BinaryPrimitives.ReadInt16BigEndian(request.AsSpan(offset)));
    }
}
