using System.Runtime.InteropServices;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// A request to stop this process, from SIGTERM, SIGINT or the hosting program. The first signal is always intercepted, even if a
/// stop was already requested, because a terminal sends SIGINT to a whole process group in which one process may already have
/// asked the others to stop. A signal during <see cref="DelayAsync"/> ends the delay. Any other further signal terminates the
/// process immediately. SIGHUP also requests a stop, but never forces one, because a closing terminal can send it twice.
/// </summary>
internal sealed class StopRequest : IDisposable
{
    private readonly TaskCompletionSource<string> _reason = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration _interrupt;
    private readonly PosixSignalRegistration _hangup;
    private readonly CancellationTokenRegistration _cancelled;
    private TaskCompletionSource? _skipDelay;
    private int _signals;

    public StopRequest(CancellationToken stop)
    {
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        _hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangup);
        _cancelled = stop.Register(() => _reason.TrySetResult("asked to"));
    }

    /// <summary>Completes when a stop is first requested, with a description of the cause, such as the signal's name.</summary>
    public Task<string> Reason => _reason.Task;

    /// <summary>Whether the first request was SIGTERM, as opposed to Ctrl-C or the hosting program.</summary>
    public bool IsSigterm => Reason is { IsCompletedSuccessfully: true, Result: nameof(PosixSignal.SIGTERM) };

    /// <summary>Waits until the delay has passed, another signal arrives or the hosting program requests a stop.</summary>
    public async Task DelayAsync(TimeSpan delay)
    {
        var skip = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref _skipDelay, skip);
        await Task.WhenAny(skip.Task, Task.Delay(delay, _cancelled.Token));
        Volatile.Write(ref _skipDelay, null);
    }

    public void Dispose()
    {
        _cancelled.Dispose();
        _hangup.Dispose();
        _interrupt.Dispose();
        _terminate.Dispose();
    }

    private void OnHangup(PosixSignalContext context)
    {
        context.Cancel = true;
        _reason.TrySetResult(nameof(PosixSignal.SIGHUP));
    }

    private void OnSignal(PosixSignalContext context)
    {
        TaskCompletionSource? skipDelay = Interlocked.Exchange(ref _skipDelay, null);
        context.Cancel = Interlocked.Increment(ref _signals) == 1 || skipDelay is not null;
        skipDelay?.SetResult();
        _reason.TrySetResult($"{context.Signal}");
    }
}
