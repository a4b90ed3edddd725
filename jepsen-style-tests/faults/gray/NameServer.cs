using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Gray;

/// <summary>A DNS server that resolves <c>nodeN.test</c> to 10.0.0.N, until the process exits.</summary>
internal static class NameServer
{
    private const int HeaderBytes = 12;

    public static void Start(int host)
    {
        var socket = new UdpClient(new IPEndPoint(IPAddress.Parse(Network.Address(host)), 53));
        new Thread(() => Serve(socket)) { IsBackground = true }.Start();
    }

    private static void Serve(UdpClient socket)
    {
        while (true)
        {
            IPEndPoint? sender = null;
            byte[] query = socket.Receive(ref sender);
            // A question is a name that ends with a zero byte, followed by two bytes each for the type (1 is A) and the class.
            byte[] question = query[HeaderBytes..(Array.IndexOf(query, (byte)0, HeaderBytes) + 5)];
            bool exists = question.AsSpan(1).StartsWith("node"u8) && question[^3] == 1;
            byte[] header = [query[0], query[1], 0x85, 0x80, 0, 1, 0, exists ? (byte)1 : (byte)0, 0, 0, 0, 0];
            byte[] answer = exists ? [0xC0, HeaderBytes, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, (byte)(question[5] - '0')] : [];
            socket.Send([.. header, .. question, .. answer], sender);
        }
    }
}
