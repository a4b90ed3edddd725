using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Threading.Channels;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftQueue.Competitors;

/// <summary>
/// A quorum queue with persistent messages and a publisher confirm for each. RabbitMQ does not confirm acks, so a message counts
/// as finished once its ack is sent.
/// </summary>
internal sealed class RabbitMqPeer(IConnection connection, IChannel[] publishers, string queue) : IPeer
{
    private const int Publishers = 4;
    private static readonly byte[] Body = Encoding.UTF8.GetBytes(IPeer.Payload);

    /// <summary>The idle consumers. The first has been idle the longest, so it has prefetched the most messages.</summary>
    private readonly ConcurrentQueue<Consumer> _consumers = [];

    /// <summary>Connects and declares the queue.</summary>
    /// <param name="address">
    /// A node's address as <c>amqp://user:password@host:port</c>. That node becomes the queue's leader.
    /// </param>
    /// <param name="queue">The queue, which is created if it does not exist.</param>
    public static async Task<IPeer> OpenAsync(string address, string queue)
    {
        IConnection connection = await new ConnectionFactory { Uri = new Uri(address) }.CreateConnectionAsync();
        var confirms = new CreateChannelOptions(
            publisherConfirmationsEnabled: true,
            publisherConfirmationTrackingEnabled: true,
            outstandingPublisherConfirmationsRateLimiter: null
        );
        IChannel[] publishers = await Task.WhenAll(
            Enumerable.Range(0, Publishers).Select(_ => connection.CreateChannelAsync(confirms))
        );
        await publishers[0]
            .QueueDeclareAsync(
                queue,
                durable: true,
                exclusive: false,
                autoDelete: false,
                new Dictionary<string, object?> { ["x-queue-type"] = "quorum" }
            );
        return new RabbitMqPeer(connection, publishers, queue);
    }

    public async Task<string> EnqueueAsync()
    {
        string id = Guid.NewGuid().ToString("N", CultureInfo.InvariantCulture);
        IChannel publisher = publishers[Random.Shared.Next(Publishers)];
        await publisher.BasicPublishAsync(
            "",
            queue,
            mandatory: false,
            new BasicProperties { MessageId = id, Persistent = true },
            Body
        );
        return id;
    }

    public Task EnqueueBatchAsync(int jobs) => Task.WhenAll(Enumerable.Range(0, jobs).Select(_ => EnqueueAsync()));

    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
    {
        if (!_consumers.TryDequeue(out Consumer? consumer))
            consumer = await Consumer.OpenAsync(connection, queue);
        IReadOnlyList<string> ids = await consumer.FinishAsync(maxJobs);
        _consumers.Enqueue(consumer);
        return ids;
    }

    /// <summary>Runs a consumer that acks each message individually.</summary>
    public async Task WorkAsync(Action<string> finished, CancellationToken stop)
    {
        await using IChannel channel = await connection.CreateChannelAsync(
            new CreateChannelOptions(
                publisherConfirmationsEnabled: false,
                publisherConfirmationTrackingEnabled: false,
                consumerDispatchConcurrency: 4
            ),
            CancellationToken.None
        );
        await channel.BasicQosAsync(0, 1000, global: false, CancellationToken.None);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, message) =>
        {
            await channel.BasicAckAsync(message.DeliveryTag, multiple: false);
            finished(message.BasicProperties.MessageId!);
        };
        await channel.BasicConsumeAsync(queue, autoAck: false, consumer, CancellationToken.None);
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    /// <summary>A consumer with a dedicated channel, so that one ack can cover all the messages that it has received.</summary>
    private sealed class Consumer(IChannel channel)
    {
        private const int Prefetch = 500;
        private static readonly TimeSpan ReceiveTimeout = TimeSpan.FromMilliseconds(100);

        private readonly Channel<(ulong Tag, string Id)> _messages = Channel.CreateUnbounded<(ulong, string)>();

        public static async Task<Consumer> OpenAsync(IConnection connection, string queue)
        {
            IChannel channel = await connection.CreateChannelAsync();
            await channel.BasicQosAsync(0, Prefetch, global: false);
            var consumer = new Consumer(channel);
            var receiver = new AsyncEventingBasicConsumer(channel);
            receiver.ReceivedAsync += (_, message) =>
                consumer._messages.Writer.WriteAsync((message.DeliveryTag, message.BasicProperties.MessageId!)).AsTask();
            await channel.BasicConsumeAsync(queue, autoAck: false, receiver);
            return consumer;
        }

        public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
        {
            var ids = new List<string>();
            ulong last = 0;
            await Task.WhenAny(_messages.Reader.WaitToReadAsync().AsTask(), Task.Delay(ReceiveTimeout));
            while (ids.Count < maxJobs && _messages.Reader.TryRead(out (ulong Tag, string Id) message))
            {
                last = message.Tag;
                ids.Add(message.Id);
            }

            if (ids.Count > 0)
                await channel.BasicAckAsync(last, multiple: true);
            return ids;
        }
    }
}
