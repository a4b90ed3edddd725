using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using static RaftQueue.Kafka.Tests.BrokerListener;
using Request = RaftQueue.Kafka.Tests.MockKafka.Request;

namespace RaftQueue.Kafka.Tests;

/// <summary>Proxies that add SASL to the mock brokers.</summary>
internal sealed class SaslBrokers : IAsyncDisposable
{
    private readonly List<BrokerListener> _proxies = [];
    private volatile bool _rejects;

    public SaslBrokers(MockKafka kafka)
    {
        foreach (IPEndPoint broker in Enumerable.Range(1, MockKafka.BrokerCount).Select(kafka.AddressOf).ToArray())
        {
            _proxies.Add(new BrokerListener((client, cancellationToken) => ServeAsync(client, broker, cancellationToken)));
            kafka.Advertise(_proxies.Count, _proxies[^1].Port);
        }
    }

    public int Port => _proxies[0].Port;

    /// <summary>Whether the brokers end their sessions and reject new ones, as they do when a token has expired.</summary>
    public bool Rejects
    {
        get => _rejects;
        set => _rejects = value;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (BrokerListener proxy in _proxies)
            await proxy.DisposeAsync();
    }

    private static async Task<byte[]> CallAsync(Stream broker, byte[] request, CancellationToken cancellationToken)
    {
        await WriteFrameAsync(broker, request, cancellationToken);
        return await ReadFrameAsync(broker, cancellationToken);
    }

    /// <summary>
    /// Requests the broker's list in version 0, adds SASL, and converts it to the compact encoding of version 3.
    /// </summary>
    private static async Task<byte[]> ListVersionsAsync(Stream broker, CancellationToken cancellationToken)
    {
        byte[] request = [.. Int16((int)Request.ApiVersions), .. Int16(0), .. Int32(1), .. Text("")];
        byte[][] versions =
        [
            .. (await CallAsync(broker, request, cancellationToken))[10..].Chunk(6),
            [.. Int16((int)Request.SaslHandshake), .. Int16(0), .. Int16(1)],
            [.. Int16((int)Request.SaslAuthenticate), .. Int16(0), .. Int16(0)],
        ];
        return [0, 0, (byte)(versions.Length + 1), .. versions.SelectMany(range => range.Append((byte)0)), .. Int32(0), 0];
    }

    private static byte[] Text(string text) => [.. Int16(text.Length), .. text.Select(letter => (byte)letter)];

    private async Task ServeAsync(Stream client, IPEndPoint address, CancellationToken cancellationToken)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(address, cancellationToken);
        Stream broker = connection.GetStream();
        while (true)
        {
            byte[] request = await ReadFrameAsync(client, cancellationToken);
            byte[]? response = KindOf(request) switch
            {
                Request.ApiVersions => ResponseTo(request, await ListVersionsAsync(broker, cancellationToken)),
                Request.SaslHandshake => ResponseTo(request, [0, 0, .. Int32(1), .. Text("OAUTHBEARER")]),
                Request.SaslAuthenticate when Rejects => ResponseTo(
                    request,
                    [.. Int16((int)ErrorCode.SaslAuthenticationFailed), .. Text("invalid_token"), .. Int32(0)]
                ),
                Request.SaslAuthenticate => ResponseTo(request, [0, 0, .. Text(""), .. Int32(0)]),
                _ => Rejects ? null : await CallAsync(broker, request, cancellationToken),
            };
            if (response is null)
                return;
            await WriteFrameAsync(client, response, cancellationToken);
        }
    }
}
