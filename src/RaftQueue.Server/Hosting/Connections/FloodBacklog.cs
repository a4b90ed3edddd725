using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// A second, short accept queue on the listener's port, for the hosts whose requests are being shed. When a flood is too fast
/// even to be rejected, this queue overflows, so that Linux drops only the flood's connection attempts, and not those of health
/// checks and workers. It exists only during an overload. See SO_ATTACH_REUSEPORT_CBPF in socket(7). Not thread-safe.
/// </summary>
internal sealed class FloodBacklog(Socket listener, ILogger logger) : IDisposable
{
    private const int Backlog = 64;
    private const int MaxHosts = 512;
    private const int MinFloodDrops = 8;
    private const long CloseDelayMs = 2_000;
    private const int SocketLevel = 1; // SOL_SOCKET, and two of its options
    private const int ReusePort = 15;
    private const int AttachReusePortProgram = 51;

    private readonly HashSet<int> _hosts = [];
    private readonly Dictionary<int, int> _drops = [];
    private Socket? _socket;
    private int _divertedCount;
    private long _usedAtMs;
    private bool _hasFailed;

    public bool IsActive => _socket is not null || _hosts.Count > 0;

    /// <summary>Identifies a caller's host by the last 32 bits of its address.</summary>
    public static int HostOf(Socket connection) =>
        BinaryPrimitives.ReadInt32BigEndian(((IPEndPoint)connection.RemoteEndPoint!).Address.GetAddressBytes().AsSpan(^4));

    /// <summary>Diverts a host's further connections, beginning with the next <see cref="Poll"/>.</summary>
    public void Divert(int host)
    {
        if (_hosts.Count < MaxHosts && !_hasFailed)
            _hosts.Add(host);
    }

    /// <summary>Counts a connection that was dropped unserved during the overload. Several divert their host.</summary>
    public void RecordDrop(int host)
    {
        if ((_drops[host] = DropsOf(host) + 1) >= MinFloodDrops)
            Divert(host);
    }

    public int DropsOf(int host) => _drops.GetValueOrDefault(host);

    /// <summary>Accepts the connections that are waiting, and ends the diversion once the node no longer sheds load.</summary>
    /// <param name="isBehind">Whether to leave the flood waiting, so that it does not crowd out the other hosts.</param>
    public void Poll(bool isShedding, bool isBehind, long nowMs, Action<Socket> onAccepted)
    {
        if (!isShedding)
            _hosts.Clear();
        if (!isShedding || _drops.Count > MinFloodDrops * MaxHosts)
            _drops.Clear();
        if (_hosts.Count != _divertedCount)
            Update();
        for (int i = 0; i <= Backlog && !(isShedding && isBehind) && _socket?.Poll(0, SelectMode.SelectRead) == true; i++)
            onAccepted(_socket.Accept());
        // Closing the socket at once would reset the connections that are still being established.
        if (_hosts.Count > 0)
            _usedAtMs = nowMs;
        else if (nowMs - _usedAtMs >= CloseDelayMs)
            Dispose();
    }

    public void Dispose() => Interlocked.Exchange(ref _socket, null)?.Dispose();

    private unsafe void Update()
    {
        try
        {
            if (_socket is null)
            {
                _socket = new Socket(listener.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                if (listener.AddressFamily == AddressFamily.InterNetworkV6)
                    _socket.DualMode = listener.DualMode;
                WebHosting.LimitUnsentBytes(_socket);
                // The listener was bound without this option, so a second node still cannot bind the same port.
                listener.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
                _socket.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
                _socket.Bind(listener.LocalEndPoint!);
                _socket.Listen(Backlog);
            }

            Instruction[] program = Compile();
            fixed (Instruction* first = program)
            {
                ReadOnlySpan<nint> header = [program.Length, (nint)first]; // struct sock_fprog
                _socket.SetRawSocketOption(SocketLevel, AttachReusePortProgram, MemoryMarshal.AsBytes(header));
            }
        }
        catch (SocketException exception)
        {
            ServerLog.FloodNotSeparated(logger, exception.Message);
            _hasFailed = true;
            _hosts.Clear();
            Dispose();
        }

        _divertedCount = _hosts.Count;
    }

    /// <summary>Returns a classic BPF program that selects socket 1 for the diverted hosts, and otherwise the listener.</summary>
    private Instruction[] Compile()
    {
        const ushort LoadByte = 0x30,
            LoadWord = 0x20,
            JumpIfAtLeast = 0x35,
            JumpIfEqual = 0x15,
            Jump = 0x05,
            Return = 0x06;
        const int IpHeader = -0x100000; // SKF_NET_OFF
        return
        [
            new(LoadByte, 0, 0, IpHeader),
            new(JumpIfAtLeast, 0, 2, 6 << 4), // the IP version
            new(LoadWord, 0, 0, IpHeader + 20), // the end of an IPv6 source address
            new(Jump, 0, 0, 1),
            new(LoadWord, 0, 0, IpHeader + 12), // an IPv4 source address
            .. _hosts.SelectMany(static host => (Instruction[])[new(JumpIfEqual, 0, 1, host), new(Return, 0, 0, 1)]),
            new(Return, 0, 0, 0),
        ];
    }

    /// <summary>struct sock_filter of linux/filter.h.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Instruction(ushort Code, byte SkipIfTrue, byte SkipIfFalse, int Operand);
}
