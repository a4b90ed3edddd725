namespace RaftQueue.Client;

/// <summary>
/// Probes the readiness of a client's servers while requests are waiting. All requests share the probes, and each probe has its
/// own thread, so that it works while the thread pool is exhausted. Thread-safe.
/// </summary>
/// <param name="count">The number of servers.</param>
/// <param name="probe">Blocks until a server has responded, and returns the HTTP status, or 0 if there was no response.</param>
internal sealed class ReadinessProbes(int count, Func<int, int> probe)
{
    public const long IntervalMs = 1500;
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private const long MaxSilenceMs = 1000;
    private const long MaxResultAgeMs = 2000;

    private readonly Lock _lock = new();
    private readonly State[] _states = new State[count];

    /// <summary>Returns whether a recent probe found the server ready.</summary>
    public bool WasReady(int server)
    {
        lock (_lock)
            return _states[server].Status == 200 && Environment.TickCount64 - _states[server].EndedAt < MaxResultAgeMs;
    }

    /// <summary>Starts the probes that are due, and returns a ready server if this one is unready or silent.</summary>
    public int? FindReplacement(int server)
    {
        lock (_lock)
        {
            long now = Environment.TickCount64;

            // Other statuses, such as the 404 of a proxy that does not route the probe, say nothing about the node.
            bool isUnready = Refresh(server, now) is 0 or >= 500;
            long silenceMs = _states[server].IsPending ? now - _states[server].StartedAt : 0;
            if (!isUnready && silenceMs < MaxSilenceMs)
                return null;
            for (int offset = 1; offset < count; offset++)
            {
                // If the other server's probe was slow too, the cause is probably this process or its network.
                int other = (server + offset) % count;
                if (Refresh(other, now) == 200 && (isUnready || silenceMs >= MaxSilenceMs + 2 * _states[other].DurationMs))
                    return other;
            }

            return null;
        }
    }

    /// <summary>Starts a probe if one is due, and returns the status of the last one if that is recent.</summary>
    private int? Refresh(int server, long now)
    {
        ref State state = ref _states[server];
        if (!state.IsPending && now - state.StartedAt >= IntervalMs)
        {
            (state.IsPending, state.StartedAt) = (true, now);
            _ = Task.Factory.StartNew(
                () => Run(server, now),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
        }

        return now - state.EndedAt < MaxResultAgeMs ? state.Status : null;
    }

    private void Run(int server, long startedAt)
    {
        int? status = null;
        try
        {
            status = probe(server);
        }
        finally
        {
            long now = Environment.TickCount64;
            lock (_lock)
                _states[server] = new State(IsPending: false, startedAt, status, now, now - startedAt);
        }
    }

    /// <summary>The first two members describe the latest probe, and the others the latest one that has ended.</summary>
    private record struct State(bool IsPending, long StartedAt, int? Status, long EndedAt, long DurationMs);
}
