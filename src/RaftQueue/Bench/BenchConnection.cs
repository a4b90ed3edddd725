using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Bench;

/// <summary>
/// One connection of a benchmark run. It has its own thread and sends one request at a time, each after the previous response.
/// </summary>
internal sealed class BenchConnection(BenchTally tally, BenchOptions options, Uri[] servers, int number) : IDisposable
{
    private const int MaxEmptyLeases = 50;
    private const int RetryPauseMs = 20;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    private readonly BenchRequests[] _requests = [.. servers.Select(server => new BenchRequests(server, options))];
    private readonly BenchPace _pace = new(options, number);
    private readonly Random _delays = new(number + 1);
    private int _server = options.SpreadOverAll ? number % servers.Length : 0;
    private HttpSocket? _socket;

    public LatencyHistogram Enqueues { get; } = new();

    public LatencyHistogram Leases { get; } = new();

    public LatencyHistogram Acks { get; } = new();

    private BenchRequests Requests => _requests[_server];

    /// <summary>
    /// Runs until the work is done or the time is up. An error ends the whole run and is recorded in the tally.
    /// </summary>
    public void Run()
    {
        try
        {
            Connect();
            if (options.Mode == BenchMode.Cycle)
                Cycle();
            else if (options.Mode == BenchMode.Reschedule)
                Reschedule();
            else
            {
                while (tally.TryTakeBatch())
                    Enqueue(_pace.Await());
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            tally.Fail(exception.Message);
        }
        finally
        {
            Dispose();
        }
    }

    public void Dispose() => _socket?.Dispose();

    private void Cycle()
    {
        bool more = true;
        int empty = 0;
        while (!tally.IsOver && empty < MaxEmptyLeases)
        {
            more = more && tally.TryTakeBatch();
            if (more)
                Enqueue(_pace.Await());
            if (LeaseAndAck(more))
                empty = 0;
            else if (!more && tally.Acked >= tally.Enqueued)
                return;
            else if (!more)
                empty++;
        }
    }

    private void Reschedule()
    {
        int empty = 0;
        while (empty < MaxEmptyLeases && tally.TryTakeBatch())
        {
            if (!Send(static requests => requests.LeaseAhead, Leases, _pace.Await()))
                continue;
            if (!Finish(_delays))
                empty++;
            else
                empty = 0;
        }

        if (empty == MaxEmptyLeases)
            tally.Fail("there are no jobs to reschedule");
    }

    private void Enqueue(long start)
    {
        byte[]? request = null;
        if (Send(requests => request ??= requests.Enqueue(_delays), Enqueues, start))
            Interlocked.Add(ref tally.Enqueued, options.Batch);
    }

    private bool LeaseAndAck(bool more)
    {
        long start = Stopwatch.GetTimestamp();
        return Send(more ? static requests => requests.Lease : static requests => requests.LeaseWaiting, Leases, start)
            && Finish(null);
    }

    /// <summary>Acknowledges or reschedules the leased jobs. Returns false if no jobs were leased.</summary>
    private bool Finish(Random? delays)
    {
        if (Requests.Finish(_socket!.Body, delays, out int jobs) is not { } finish)
            return false;
        if (!Send(_ => finish, Acks, Stopwatch.GetTimestamp()))
            return true;
        int finished = BenchRequests.Finished(_socket.Body);
        Interlocked.Add(ref tally.Acked, finished);
        if (finished != jobs)
            tally.Fail($"Only {finished} of {jobs} jobs could be finished: {Text(_socket.Body)}");
        return true;
    }

    /// <summary>
    /// Sends a request and retries while it is rejected. Returns false if the outcome is unknown or the time ran out.
    /// </summary>
    private bool Send(Func<BenchRequests, byte[]> request, LatencyHistogram latencies, long start)
    {
        while (!tally.IsOver)
        {
            // Proxies close a connection after a number of requests.
            if (!_socket!.IsReusable)
                Connect();
            try
            {
                int status = _socket.Exchange(request(Requests));
                if (status is 200 or 201)
                {
                    long elapsed = Stopwatch.GetTimestamp() - start;
                    latencies.Record(elapsed);
                    tally.RecordDuration(elapsed);
                    return true;
                }

                if (status is not (429 or 503))
                {
                    Interlocked.Increment(ref tally.Unknown);
                    if (status < 500)
                        tally.Fail($"The server returned {status}: {Text(_socket.Body)}");
                    return false;
                }

                Interlocked.Increment(ref tally.Rejected);
                if (tally.IsTimeUp)
                    return false;
                Thread.Sleep(RetryPauseMs);
            }
            catch (Exception exception) when (exception is IOException or SocketException)
            {
                Interlocked.Increment(ref tally.Unknown);
                // Switch to the next server, because a restarted node needs time before it responds.
                _server = (_server + 1) % servers.Length;
                Connect();
                return false;
            }
        }

        return false;
    }

    /// <summary>Connects to the current server, or to the next one that responds.</summary>
    private void Connect()
    {
        _socket?.Dispose();
        _socket = null;
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                _socket = new HttpSocket(servers[_server], Timeout, options.Trust);
                return;
            }
            catch (Exception exception)
                when (exception is IOException or SocketException && Stopwatch.GetElapsedTime(start) < ConnectTimeout)
            {
                _server = (_server + 1) % servers.Length;
                Thread.Sleep(RetryPauseMs);
            }
        }
    }

    private static string Text(ReadOnlySpan<byte> body) => Encoding.UTF8.GetString(body[..Math.Min(body.Length, 500)]);
}
