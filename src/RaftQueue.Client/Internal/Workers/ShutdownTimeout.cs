namespace RaftQueue.Client;

/// <summary>
/// Limits how long a stopping worker keeps trying to report outcomes. The time starts when the shutdown token is signaled, or on
/// creation if it already was.
/// </summary>
internal sealed class ShutdownTimeout : IDisposable
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _source = new();
    private readonly CancellationTokenRegistration _registration;

    public ShutdownTimeout(CancellationToken shutdownToken)
    {
        Token = shutdownToken.CanBeCanceled ? _source.Token : CancellationToken.None;
        _registration = shutdownToken.Register(() => _source.CancelAfter(Duration));
    }

    /// <summary>Signaled when the time has elapsed.</summary>
    public CancellationToken Token { get; }

    public void Dispose()
    {
        _registration.Dispose();
        _source.Dispose();
    }
}
