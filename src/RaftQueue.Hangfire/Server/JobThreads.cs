using System.Collections.Concurrent;
using System.Globalization;

namespace RaftQueue.Hangfire;

/// <summary>
/// The threads that run a server's jobs. A job never waits for a thread: the pool grows to the largest number of jobs that have
/// run at once. As in Hangfire, a thread keeps its thread-static state between jobs. Async-local state belongs to one job.
/// </summary>
/// <param name="configure">Receives each thread before it starts.</param>
internal sealed class JobThreads(Action<Thread>? configure) : IDisposable
{
    private readonly BlockingCollection<WorkItem> _items = [];
    private readonly Lock _lock = new();
    private int _threads;
    private int _unfinished;

    /// <summary>Runs the action in the caller's execution context, and discards the changes that it makes to it.</summary>
    public Task RunAsync(Action action)
    {
        var item = new WorkItem(action, ExecutionContext.Capture());
        lock (_lock)
        {
            if (Volatile.Read(ref _unfinished) == _threads)
                StartThread();
            Interlocked.Increment(ref _unfinished);
            _items.Add(item);
        }

        return item.Finished.Task;
    }

    /// <summary>Ends each thread when it is idle. The collection is not disposed, because running jobs still need it.</summary>
    public void Dispose() => _items.CompleteAdding();

    private void StartThread()
    {
        var thread = new Thread(Work) { IsBackground = true, Name = "Hangfire job" };
        configure?.Invoke(thread);
        thread.UnsafeStart(); // The thread must not retain the execution context of its first job.
        _threads++;
    }

    private void Work()
    {
        // Cultures are part of the execution context, so a job's context would hide those that the thread was configured with.
        (CultureInfo, CultureInfo)? cultures = configure is null
            ? null
            : (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture);
        ExecutionContext initial = ExecutionContext.Capture()!;
        while (!_items.IsCompleted)
        {
            if (WaitForItem() is { } item)
                RunItem(item, initial, cultures);
        }
    }

    /// <summary>Returns null if the pool was disposed or the wait was interrupted.</summary>
    private WorkItem? WaitForItem()
    {
        try
        {
            return _items.TryTake(out WorkItem? item, Timeout.Infinite) ? item : null;
        }
        catch (ThreadInterruptedException)
        {
            // The interrupt was meant for a job that has ended, and would terminate the process if it escaped.
            return null;
        }
    }

    private void RunItem(WorkItem item, ExecutionContext initial, (CultureInfo, CultureInfo)? cultures)
    {
        Exception? error = null;
        try
        {
            ExecutionContext.Run(item.Context ?? initial, Run, state: null);
        }
        catch (Exception exception)
        {
            error = exception;
        }

        // The thread counts as idle before the caller continues, so that the caller's next job does not start another one.
        Interlocked.Decrement(ref _unfinished);
        if (error is null)
            item.Finished.SetResult();
        else
            item.Finished.SetException(error);

        void Run(object? state)
        {
            if (cultures is { } configured)
                (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = configured;
            item.Action();
        }
    }

    private sealed record WorkItem(Action Action, ExecutionContext? Context)
    {
        public TaskCompletionSource Finished { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
