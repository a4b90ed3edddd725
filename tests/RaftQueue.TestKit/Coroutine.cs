using System.Runtime.ExceptionServices;

namespace RaftQueue.TestKit;

/// <summary>
/// Runs an action that can be suspended in the middle of a call. The action has its own thread, but only that thread or the
/// caller runs at any time, so the order of events stays deterministic.
/// </summary>
internal sealed class Coroutine : IDisposable
{
    private readonly AutoResetEvent _resumed = new(false);
    private readonly AutoResetEvent _yielded = new(false);
    private readonly Thread _thread;
    private ExceptionDispatchInfo? _failure;
    private bool _isDisposed;

    public Coroutine(Action action)
    {
        _thread = new Thread(() => Repeat(action)) { IsBackground = true };
        _thread.Start();
    }

    public bool IsSuspended { get; private set; }

    /// <summary>Starts or resumes the action, and returns when it has finished or is suspended. Rethrows its exception.</summary>
    public void Run()
    {
        _resumed.Set();
        _yielded.WaitOne();
        _failure?.Throw();
    }

    /// <summary>
    /// Called by the action. Returns at the next <see cref="Run"/>, or throws if the coroutine is disposed first.
    /// </summary>
    public void Suspend()
    {
        IsSuspended = true;
        _yielded.Set();
        _resumed.WaitOne();
        IsSuspended = false;
        ObjectDisposedException.ThrowIf(_isDisposed, this);
    }

    public void Dispose()
    {
        _isDisposed = true;
        _resumed.Set();
        _thread.Join();
        _resumed.Dispose();
        _yielded.Dispose();
    }

    private void Repeat(Action action)
    {
        while (_failure is null && _resumed.WaitOne() && !_isDisposed)
        {
            try
            {
                action();
            }
            catch (Exception exception)
            {
                _failure = ExceptionDispatchInfo.Capture(exception);
            }

            _yielded.Set();
        }
    }
}
