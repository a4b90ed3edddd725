namespace RaftQueue.Transport;

/// <summary>
/// A timeout that doubles when it expires, so that work that always takes longer succeeds on a later attempt. It returns to its
/// initial value after ten minutes without an expiry. Thread-safe.
/// </summary>
internal sealed class GrowingTimeout(int initialMs)
{
    private const int MaxFactor = 16;
    private const long ResetAfterMs = 10 * 60_000;

    private readonly Lock _gate = new();
    private int _grownMs;
    private long _resetAtMs;

    public int CurrentMs
    {
        get
        {
            lock (_gate)
                return Environment.TickCount64 < _resetAtMs ? _grownMs : initialMs;
        }
    }

    /// <summary>Reports that an attempt used up its time. Concurrent attempts double the timeout only once.</summary>
    public void Expired(int allowedMs)
    {
        lock (_gate)
        {
            _grownMs = Math.Clamp(2 * allowedMs, CurrentMs, MaxFactor * initialMs);
            _resetAtMs = Environment.TickCount64 + ResetAfterMs;
        }
    }

    /// <summary>Runs the work under this timeout, and throws <see cref="OperationCanceledException"/> if it expires.</summary>
    public async Task<T> RunAsync<T>(Func<CancellationToken, ValueTask<T>> work, CancellationToken cancellationToken)
    {
        int allowedMs = CurrentMs;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(allowedMs);
        try
        {
            return await work(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            Expired(allowedMs);
            throw;
        }
    }

    /// <inheritdoc cref="RunAsync{T}"/>
    public Task RunAsync(Func<CancellationToken, ValueTask> work, CancellationToken cancellationToken) =>
        RunAsync(
            async limit =>
            {
                await work(limit);
                return true;
            },
            cancellationToken
        );
}
