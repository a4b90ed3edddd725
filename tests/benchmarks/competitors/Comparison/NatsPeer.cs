using System.Text;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace RaftQueue.Competitors;

/// <summary>
/// A JetStream work queue with three replicas and a pull consumer, reached at the stream's leader. As with RabbitMQ, the server
/// does not confirm acks.
/// </summary>
internal sealed class NatsPeer(NatsConnection connection, NatsJSContext jetStream, INatsJSConsumer consumer, string queue) : IPeer
{
    private static readonly byte[] Body = Encoding.UTF8.GetBytes(IPeer.Payload);

    // A server that syncs every message needs several seconds for 1,000 concurrent calls.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>Connects and creates the stream.</summary>
    /// <param name="address">The URL of any node. Each node's name must be its host and port.</param>
    /// <param name="queue">The name of a stream that does not exist yet.</param>
    public static async Task<IPeer> OpenAsync(string address, string queue)
    {
        await using NatsConnection any = Connect(address);
        INatsJSStream stream = await new NatsJSContext(any).CreateStreamAsync(
            new StreamConfig(queue, [queue])
            {
                NumReplicas = 3,
                Retention = StreamConfigRetention.Workqueue,
                Storage = StreamConfigStorage.File,
            }
        );
        NatsConnection leader = Connect($"nats://{stream.Info.Cluster!.Leader}");
        var jetStream = new NatsJSContext(leader);
        // By default, only 1,000 messages may be unacknowledged, which would throttle the workers.
        var workers = new ConsumerConfig("workers") { MaxAckPending = 20_000 };
        return new NatsPeer(leader, jetStream, await jetStream.CreateOrUpdateConsumerAsync(queue, workers), queue);
    }

    public async Task<string> EnqueueAsync()
    {
        PubAckResponse ack = await jetStream.PublishAsync(queue, Body);
        ack.EnsureSuccess();
        return ack.Seq.ToString();
    }

    public Task EnqueueBatchAsync(int jobs) => Task.WhenAll(Enumerable.Range(0, jobs).Select(_ => EnqueueAsync()));

    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
    {
        var ids = new List<string>();
        var options = new NatsJSFetchOpts { MaxMsgs = maxJobs, Expires = TimeSpan.FromSeconds(1) };
        await foreach (INatsJSMsg<byte[]> message in consumer.FetchAsync<byte[]>(options))
            ids.Add(await AckAsync(message));
        return ids;
    }

    public async Task WorkAsync(Action<string> finished, CancellationToken stop)
    {
        var options = new NatsJSConsumeOpts { MaxMsgs = 1000 };
        try
        {
            await foreach (INatsJSMsg<byte[]> message in consumer.ConsumeAsync<byte[]>(opts: options, cancellationToken: stop))
                finished(await AckAsync(message));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // No jobs remain.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await jetStream.DeleteStreamAsync(queue);
        await connection.DisposeAsync();
    }

    private static NatsConnection Connect(string url) =>
        new(
            new NatsOpts
            {
                Url = url,
                RequestTimeout = Timeout,
                CommandTimeout = Timeout,
            }
        );

    private static async Task<string> AckAsync(INatsJSMsg<byte[]> message)
    {
        await message.AckAsync();
        return message.Metadata!.Value.Sequence.Stream.ToString();
    }
}
