using System.Collections.Concurrent;

namespace RaftQueue.Client;

/// <summary>Runs functions one at a time on a thread that does not belong to the thread pool.</summary>
internal sealed class DedicatedThread : IDisposable
{
    private readonly BlockingCollection<Task> _calls = [];

    public DedicatedThread(string name) => new Thread(RunAll) { IsBackground = true, Name = name }.UnsafeStart();

    /// <summary>Returns a task whose continuations run on the thread pool.</summary>
    public Task<T> RunAsync<T>(Func<T> function)
    {
        var call = new Task<T>(function, TaskCreationOptions.RunContinuationsAsynchronously);
        _calls.Add(call);
        return call;
    }

    /// <summary>Ends the thread after the pending functions.</summary>
    public void Dispose() => _calls.CompleteAdding();

    private void RunAll()
    {
        foreach (Task call in _calls.GetConsumingEnumerable())
            call.RunSynchronously(TaskScheduler.Default);
    }
}
