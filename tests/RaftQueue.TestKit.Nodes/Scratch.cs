using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Provides a temporary directory and ports that no other test uses.</summary>
public sealed class Scratch : IDisposable
{
    private const int BlockSize = 8;

    /// <summary>
    /// The listeners that reserve port blocks for <see cref="FreePorts"/>. They stay open until the process exits.
    /// </summary>
    private static readonly ConcurrentBag<TcpListener> Reservations = [];

    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("raftqueue-test-").FullName;

    public void Dispose() => System.IO.Directory.Delete(Directory, recursive: true);

    public string Path(string name) => System.IO.Path.Combine(Directory, name);

    /// <summary>
    /// Reserves up to seven consecutive ports and returns the first. They are below the range that outgoing connections use, and
    /// a listener on the port before them keeps every other test, in any process, from reserving the same block.
    /// </summary>
    public static int FreePorts(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(count, BlockSize);
        for (int attempt = 0; attempt < 200; attempt++)
        {
            int block = Random.Shared.Next(15_000 / BlockSize, 31_000 / BlockSize) * BlockSize;
            if (TryListen(block) is not { } reservation)
                continue;
            Reservations.Add(reservation);
            if (Enumerable.Range(block + 1, count).All(IsFree))
                return block + 1;
        }

        throw new InvalidOperationException($"Could not find {count} consecutive free ports.");
    }

    private static bool IsFree(int port)
    {
        using TcpListener? listener = TryListen(port);
        return listener is not null;
    }

    private static TcpListener? TryListen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }
}
