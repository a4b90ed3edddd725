using System.Runtime.InteropServices;

namespace RaftQueue.Commands;

/// <summary>
/// Exposes SIGINT, SIGTERM and SIGHUP as two tokens. The first signal requests a graceful stop, and the second an immediate one.
/// SIGHUP never forces a stop, because a closing terminal can send it twice.
/// </summary>
internal sealed class StopSignals : IDisposable
{
    /// <summary>A signal to the process group arrives twice if a launcher such as <c>uv run</c> also forwards it.</summary>
    private const int DuplicateWithinMs = 500;

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private readonly PosixSignalRegistration[] _registrations;
    private long _firstSignalAtMs = -1;

    public StopSignals() =>
        _registrations = [
            .. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP }.Select(signal =>
                PosixSignalRegistration.Create(signal, OnSignal)
            ),
        ];

    public CancellationToken Stop => _stop.Token;

    public CancellationToken Abort => _abort.Token;

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations)
            registration.Dispose();
        _stop.Dispose();
        _abort.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        long nowMs = Environment.TickCount64;
        long firstAtMs = Interlocked.CompareExchange(ref _firstSignalAtMs, nowMs, -1);
        if (firstAtMs < 0)
            _stop.Cancel();
        else if (context.Signal != PosixSignal.SIGHUP && nowMs - firstAtMs >= DuplicateWithinMs)
            _abort.Cancel();
    }
}
