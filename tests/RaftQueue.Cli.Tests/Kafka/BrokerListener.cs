using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Kafka.Tests;

/// <summary>Accepts Kafka clients on loopback, for the behavior of a broker that librdkafka's mock lacks.</summary>
internal sealed class BrokerListener : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<Stream, CancellationToken, Task> _serve;
    private readonly List<Task> _connections = [];
    private readonly Task _accepting;

    /// <param name="serve">Serves one connection, which is closed afterward.</param>
    public BrokerListener(Func<Stream, CancellationToken, Task> serve, int port = 0)
    {
        _listener = new TcpListener(IPAddress.Loopback, port);
        _serve = serve;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Reads a request or a response, without its length.</summary>
    public static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken cancellationToken)
    {
        byte[] length = new byte[4];
        await stream.ReadExactlyAsync(length, cancellationToken);
        byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(frame, cancellationToken);
        return frame;
    }

    public static ValueTask WriteFrameAsync(Stream stream, byte[] frame, CancellationToken cancellationToken) =>
        stream.WriteAsync((byte[])[.. Int32(frame.Length), .. frame], cancellationToken);

    public static MockKafka.Request KindOf(byte[] request) => (MockKafka.Request)BinaryPrimitives.ReadInt16BigEndian(request);

    /// <summary>Puts the request's correlation id before the body.</summary>
    public static byte[] ResponseTo(byte[] request, byte[] body) => [.. request[4..8], .. body];

    public static byte[] Int16(int value) => [(byte)(value >> 8), (byte)value];

    public static byte[] Int32(int value) => [.. Int16(value >> 16), .. Int16(value)];

    /// <summary>Throws what has failed in a connection.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        await Task.WhenAll(_connections);
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _connections.Add(ServeAsync(await _listener.AcceptSocketAsync(_stop.Token)));
        }
        catch (OperationCanceledException)
        {
            // The test has ended.
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            await _serve(stream, _stop.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The client has disconnected, or the test has ended.
        }
    }
}
