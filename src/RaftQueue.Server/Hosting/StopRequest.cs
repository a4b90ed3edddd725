using System.Runtime.InteropServices;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// A request to stop this process, from SIGTERM, SIGINT or the hosting program. The first signal is always intercepted, even if a
/// stop was already requested, because a terminal sends SIGINT to a whole process group in which one process may already have
/// asked the others to stop. A second signal terminates the process immediately.
/// </summary>
internal sealed class StopRequest : IDisposable
{
    private readonly TaskCompletionSource<string> _reason = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration _interrupt;
    private readonly CancellationTokenRegistration _cancelled;
    private int _signals;

    public StopRequest(CancellationToken stop)
    {
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        _cancelled = stop.Register(() => _reason.TrySetResult("asked to"));
    }

    /// <summary>Completes when a stop is first requested, with a description of the cause, such as the signal's name.</summary>
    public Task<string> Reason => _reason.Task;

    public void Dispose()
    {
        _cancelled.Dispose();
        _interrupt.Dispose();
        _terminate.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        _reason.TrySetResult($"{context.Signal}");
        context.Cancel = Interlocked.Increment(ref _signals) == 1;
    }
}
