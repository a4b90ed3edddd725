using System.Collections.Concurrent;
using System.Net;
using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>Callers without a client library. They open a connection whenever none is idle, and never back off.</summary>
internal sealed class RawCallers(Trial trial, Workload workload, string? token = null) : IDisposable
{
    public const int PatienceSeconds = 1;

    private const int MaxTries = 3;
    private const int Hosts = 20;

    /// <summary>A cluster that stops responding would otherwise exhaust the callers' file descriptors.</summary>
    private const int MaxConnections = 17_000;

    private readonly ConcurrentStack<RawConnection>[] _idle = [.. trial.Nodes.Select(_ => new ConcurrentStack<RawConnection>())];

    public ConcurrentQueue<Attempt> Attempts { get; } = workload.Request == trial.Row.Workload.Request ? trial.NewLedger() : [];

    /// <summary>Whether every request opens a connection, from a host that sends no other load.</summary>
    public bool IsProbe { get; init; }

    /// <summary>Starts calls that try the next node at once after a rejection or a second without a response.</summary>
    public OpenLoop Offer(double perSecond, int maxTries = MaxTries) => new(perSecond, async number =>
        {
            for (int tries = 0; tries < maxTries; tries++)
            {
                if (await TrySendAsync(number + tries, PatienceSeconds, isRetry: tries > 0))
                    return;
            }
        });

    /// <summary>Returns the requests per second of callers that wait for each response.</summary>
    public double Saturate(int callers, int seconds)
    {
        double start = Clock.Now;
        Task.WaitAll(Enumerable.Range(0, callers).Select(RepeatAsync));
        // A checkpoint can halve the rate for seconds, which would make the later loads too low.
        return Enumerable
            .Range(0, seconds)
            .Select(second => Attempts.Count(each => IsConfirmedIn(each, second)))
            .OrderDescending()
            .Take((seconds + 1) / 2)
            .Average();

        bool IsConfirmedIn(Attempt each, int second) =>
            each.Outcome == Outcome.Confirmed && (int)Math.Floor(each.EndedAt - start) == second;

        async Task RepeatAsync(int number)
        {
            await Task.Yield();
            while (Clock.Now < start + seconds)
                await TrySendAsync(number, timeoutSeconds: 30);
        }
    }

    /// <summary>Sends one request to the node that the number selects, and returns whether it succeeded.</summary>
    public async Task<bool> TrySendAsync(int number, double timeoutSeconds, bool isRetry = false)
    {
        int node = number % _idle.Length;
        var attempt = new Attempt(isRetry);
        Attempts.Enqueue(attempt);
        if (!_idle[node].TryPop(out RawConnection? connection))
        {
            if (!IsProbe && RawConnection.OpenCount >= MaxConnections)
                return attempt.IsSent = false;
            IPAddress host = IsProbe ? IPAddress.Loopback : new([127, 0, 1, (byte)(1 + (number % Hosts))]);
            connection = new RawConnection(host, trial.Nodes[node].Address.Port, trial.Trust);
        }

        string? target = workload == trial.Row.Workload ? trial.NextTarget() : null;
        int status = await connection.ExchangeAsync(workload.Encode(attempt.Name, token, target), timeoutSeconds);
        if (status is 0 or 503 && target is not null)
            trial.UnconfirmedTargets.Enqueue(target);
        attempt.End(
            status switch
            {
                200 or 201 => Outcome.Confirmed,
                (>= 400 and < 500) or 503 => Outcome.Rejected,
                _ => Outcome.Unknown,
            }
        );
        if (connection.IsReusable && !IsProbe)
            _idle[node].Push(connection);
        else
            connection.Dispose();
        return attempt.Outcome == Outcome.Confirmed;
    }

    public void Dispose()
    {
        foreach (RawConnection connection in _idle.SelectMany(node => node))
            connection.Dispose();
    }
}
