using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>A fake peer that lets the test write arbitrary bytes to the socket.</summary>
internal sealed class RawPeer : IDisposable
{
    private readonly FrameParser _parser = new();
    private readonly Socket _socket;
    private readonly byte[] _greeting = new byte[40]; // the greeting received from the other side
    private int _greetingBytesRead;
    private bool _handshakeComplete;

    private RawPeer(Socket socket) => _socket = socket;

    public static async Task<RawPeer> DialAsync(TestNode node, int self = 2)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, node.Network.LocalEndPoint.Port));
        return await GreetAsync(socket, self);
    }

    /// <summary>
    /// Sends the greeting on a new connection, identifying as node <paramref name="self"/> without a cluster secret.
    /// </summary>
    public static async Task<RawPeer> GreetAsync(Socket socket, int self)
    {
        var peer = new RawPeer(socket);
        await peer.WriteAsync([.. "rQG1"u8, (byte)self, .. new byte[35]]);
        return peer;
    }

    public static async Task<RawPeer> HandshakenAsync(
        TestNode node,
        int self,
        bool insists = false,
        ConnectionPurpose purpose = ConnectionPurpose.Peer
    )
    {
        RawPeer peer = await DialAsync(node, self);
        await peer.HelloAsync(TestNode.HandshakeOf(self, node.Id.Value), insists, purpose);
        (FrameHeader header, _) = await peer.ReadAsync()
            ?? throw new InvalidOperationException("The connection was closed before the hello reply.");
        Assert.Equal(FrameKind.HelloReply, header.Kind);
        return peer;
    }

    public static byte[] Frame(
        FrameKind kind,
        ReadOnlySpan<byte> payload,
        ulong sender = 0,
        ulong target = 0,
        FrameFlags flags = FrameFlags.None
    )
    {
        byte[] frame = new byte[FrameHeader.Size + payload.Length];
        payload.CopyTo(frame.AsSpan(FrameHeader.Size));
        new FrameHeader(kind, flags, default, payload.Length, new Incarnation(sender), new Incarnation(target)).Seal(frame);
        return frame;
    }

    public async Task HelloAsync(Handshake handshake, bool insists = false, ConnectionPurpose purpose = ConnectionPurpose.Peer)
    {
        await WriteAsync(Frame(FrameKind.Hello, Wire.Encode(new HelloMessage(purpose, insists, handshake))));
    }

    /// <summary>Reads the caller's hello and accepts it with a matching handshake.</summary>
    public async Task AcceptHelloAsync(int self, int target)
    {
        await ExpectHelloAsync();
        await SendHelloReplyAsync(self, target);
    }

    /// <summary>
    /// Waits for the other side's hello frame, which proves that it has recorded its outgoing connection attempt as in progress.
    /// </summary>
    public async Task ExpectHelloAsync()
    {
        (FrameHeader header, _) = await ReadAsync()
            ?? throw new InvalidOperationException("The connection was closed before the hello.");
        Assert.Equal(FrameKind.Hello, header.Kind);
    }

    public async Task SendHelloReplyAsync(int self, int target)
    {
        await WriteAsync(Frame(FrameKind.HelloReply, Wire.Encode(TestNode.HandshakeOf(self, target))));
    }

    public async Task SendGoodbyeAsync(GoodbyeMessage.Cause cause, string reason)
    {
        await WriteAsync(Frame(FrameKind.Goodbye, Wire.Encode(new GoodbyeMessage(cause, reason))));
    }

    /// <summary>Discards frames until the other side closes the connection.</summary>
    public async Task UntilClosedAsync()
    {
        while (await ReadAsync() is not null)
        {
            // Discard the frame.
        }
    }

    public async Task WriteAsync(byte[] bytes)
    {
        for (int sent = 0; sent < bytes.Length; )
            sent += await _socket.SendAsync(bytes.AsMemory(sent));
    }

    /// <summary>Returns the next frame, or null if the other side has closed the connection.</summary>
    public async Task<(FrameHeader Header, byte[] Payload)?> ReadAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (true)
        {
            FrameParser.ParseResult found = _parser.Take(out FrameHeader header, out byte[] payload);
            Assert.NotEqual(FrameParser.ParseResult.Corrupt, found);
            if (found == FrameParser.ParseResult.Frame)
            {
                if (!_handshakeComplete)
                    _parser.CompleteHandshake();
                _handshakeComplete = true;
                return (header, payload);
            }

            int count;
            try
            {
                count = await _socket.ReceiveAsync(
                    _greetingBytesRead < _greeting.Length ? _greeting.AsMemory(_greetingBytesRead) : _parser.NextBuffer(),
                    limit.Token
                );
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionReset)
            {
                return null;
            }

            if (count == 0)
                return null;
            if (_greetingBytesRead < _greeting.Length)
                _greetingBytesRead += count;
            else
                _parser.Advance(count);
        }
    }

    /// <summary>Closes the connection with a TCP reset.</summary>
    public void Reset() => _socket.Close(timeout: 0);

    public void Dispose()
    {
        _socket.Dispose();
        _parser.Dispose();
    }
}
