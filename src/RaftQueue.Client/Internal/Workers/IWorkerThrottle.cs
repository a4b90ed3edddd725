namespace RaftQueue.Client;

/// <summary>Limits the running jobs of each of a worker's queues, below the worker's concurrency. Must be thread-safe.</summary>
internal interface IWorkerThrottle
{
    /// <summary>Narrows the next lease request. If no queue remains, the worker sends none.</summary>
    WorkerStep Restrict(WorkerStep step);

    /// <summary>Blocks briefly, at most until a job ends, after which <see cref="Restrict"/> may allow more.</summary>
    void WaitForCapacity();

    /// <summary>Returns whether a leased job may run, and <see cref="OnEnded"/> follows. If not, it is released.</summary>
    bool TryStart(string queue);

    void OnEnded(string queue);
}
