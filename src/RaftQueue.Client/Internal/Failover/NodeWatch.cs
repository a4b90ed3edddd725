namespace RaftQueue.Client;

/// <summary>Decides whether one attempt should stop waiting for its server.</summary>
/// <param name="probes">The client's probes.</param>
/// <param name="server">The server that the attempt waits for.</param>
/// <param name="moves">
/// How often the request has already left a server. Each move doubles the time before the first probe, so that misleading probes
/// cannot keep a slow request from completing.
/// </param>
internal sealed class NodeWatch(ReadinessProbes probes, int server, int moves)
{
    public const long CheckIntervalMs = 250;

    private readonly long _probeFrom = Environment.TickCount64 + (ReadinessProbes.IntervalMs << moves);

    /// <summary>The server on which to repeat the request, once the attempt should leave its own.</summary>
    public int? Replacement { get; set; }

    public bool ShouldLeave() =>
        Environment.TickCount64 >= _probeFrom && (Replacement ??= probes.FindReplacement(server)) is not null;

    /// <summary>Awaits the work, and cancels it through <paramref name="cancellation"/> if it should leave its server.</summary>
    public async Task<T> WaitAsync<T>(Task<T> work, CancellationTokenSource cancellation)
    {
        while (!work.IsCompleted && !ShouldLeave())
        {
            var delay = TimeSpan.FromMilliseconds(Math.Max(CheckIntervalMs, _probeFrom - Environment.TickCount64));
            await ((Task)work).WaitAsync(delay).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!work.IsCompleted)
            await cancellation.CancelAsync().ConfigureAwait(false);
        return await work.ConfigureAwait(false);
    }
}
