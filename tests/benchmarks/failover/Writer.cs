using System.Net.Sockets;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Harness;
using static System.Diagnostics.Stopwatch;

namespace RaftQueue.FailoverTimes;

/// <summary>Enqueues jobs one at a time on one node until it is stopped, and retries rejected requests immediately.</summary>
internal sealed class Writer : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly ClusterNode _node;
    private readonly byte[] _request;
    private readonly Thread _thread;
    private readonly List<Confirmation> _confirmed = [];
    private volatile bool _stopping;
    private HttpSocket? _socket;

    public Writer(ClusterNode node, string queue)
    {
        _node = node;
        _request = HttpSocket.Request(node.Address, "POST", $"/v1/queues/{queue}/jobs", null, """{"payload":"failover"}"""u8);
        _thread = new Thread(Run) { Name = $"writer to node {node.Id}", IsBackground = true };
        _thread.Start();
    }

    public int Rejected { get; private set; }

    public int Unknown { get; private set; }

    /// <summary>Returns the first confirmed enqueue that was sent after the given time, or null if there is none yet.</summary>
    public Confirmation? FirstSentAfter(long timestamp)
    {
        lock (_confirmed)
        {
            int at = _confirmed.FindIndex(confirmation => confirmation.Sent >= timestamp);
            return at < 0 ? null : _confirmed[at];
        }
    }

    public IReadOnlyList<Confirmation> Stop()
    {
        _stopping = true;
        _thread.Join();
        return _confirmed;
    }

    public void Dispose() => _socket?.Dispose();

    private void Run()
    {
        while (!_stopping)
        {
            try
            {
                _socket ??= new HttpSocket(_node.Address, Timeout);
                long sent = GetTimestamp();
                int status = _socket.Exchange(_request);
                long received = GetTimestamp();
                if (status == 201)
                {
                    lock (_confirmed)
                        _confirmed.Add(new Confirmation(sent, received, JobId(_socket.Body)));
                    continue;
                }

                if (status is 429 or 503)
                    Rejected++;
                else
                    Unknown++;
            }
            catch (Exception exception) when (exception is SocketException or IOException)
            {
                Unknown++;
                _socket?.Dispose();
                _socket = null;
            }

            Thread.Sleep(1);
        }
    }

    private static string JobId(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> name = "\"id\":\""u8;
        ReadOnlySpan<byte> rest = body[(body.IndexOf(name) + name.Length)..];
        return Encoding.ASCII.GetString(rest[..rest.IndexOf((byte)'"')]);
    }
}
