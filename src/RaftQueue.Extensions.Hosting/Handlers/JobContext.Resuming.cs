namespace RaftQueue.Client;

public partial class JobContext
{
    /// <inheritdoc cref="RunningJob.StepAsync{T}(string, Func{Task{T}}, StepOptions)"/>
    public Task<T> StepAsync<T>(string name, Func<Task<T>> body, StepOptions? options = null) =>
        _run.StepAsync(name, body, options);

    /// <inheritdoc cref="RunningJob.StepAsync(string, Func{Task}, StepOptions)"/>
    public Task StepAsync(string name, Func<Task> body, StepOptions? options = null) => _run.StepAsync(name, body, options);

    /// <inheritdoc cref="RunningJob.StepAsync{T}(string, Func{CancellationToken, Task{T}}, StepOptions)"/>
    public Task<T> StepAsync<T>(string name, Func<CancellationToken, Task<T>> body, StepOptions? options = null) =>
        _run.StepAsync(name, body, options);

    /// <inheritdoc cref="RunningJob.StepAsync(string, Func{CancellationToken, Task}, StepOptions)"/>
    public Task StepAsync(string name, Func<CancellationToken, Task> body, StepOptions? options = null) =>
        _run.StepAsync(name, body, options);

    /// <inheritdoc cref="RunningJob.SleepAsync"/>
    public Task SleepAsync(string name, TimeSpan duration) => _run.SleepAsync(name, duration);

    /// <inheritdoc cref="RunningJob.Cursor{T}(string, T)"/>
    public JobCursor<T> Cursor<T>(string name, T initial) => _run.Cursor(name, initial);

    /// <inheritdoc cref="RunningJob.WaitForJobsAsync{T}(string, IEnumerable{T}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        IEnumerable<T> jobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    ) => _run.WaitForJobsAsync(name, jobs, onFailure);

    /// <inheritdoc cref="RunningJob.WaitForJobsAsync{T}(string, Func{IEnumerable{T}}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<IEnumerable<T>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    ) => _run.WaitForJobsAsync(name, listJobs, onFailure);

    /// <inheritdoc cref="RunningJob.WaitForJobsAsync{T}(string, Func{IEnumerable{T}}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<Task<IEnumerable<T>>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    ) => _run.WaitForJobsAsync(name, listJobs, onFailure);

    /// <inheritdoc cref="RunningJob.WaitForJobsAsync{T}(string, Func{IEnumerable{T}}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<Task<List<T>>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    ) => _run.WaitForJobsAsync(name, listJobs, onFailure);

    /// <inheritdoc cref="RunningJob.CreateExternalAsync(string, TimeSpan?, EnqueueOptions?, bool)"/>
    public Task<string> CreateExternalAsync(
        string name,
        TimeSpan? timeout,
        EnqueueOptions? options = null,
        bool shared = false
    ) => _run.CreateExternalAsync(name, timeout, options, shared);

    /// <summary>Runs a step that enqueues an external job with a payload, such as what to approve, and returns its id.</summary>
    /// <inheritdoc cref="CreateExternalAsync(string, TimeSpan?, EnqueueOptions?, bool)"/>
    public Task<string> CreateExternalAsync<T>(
        string name,
        TimeSpan? timeout,
        T payload,
        EnqueueOptions? options,
        bool shared = false
    ) => _run.CreateExternalAsync(name, timeout, payload, options, shared);

    /// <inheritdoc cref="RunningJob.WaitForEventAsync"/>
    public Task<JobDependency> WaitForEventAsync(string name, string id) => _run.WaitForEventAsync(name, id);

    /// <inheritdoc cref="RunningJob.ReceiveAsync"/>
    public Task<JobMessage<T>?> ReceiveAsync<T>(string name, string messageName, TimeSpan timeout) =>
        _run.ReceiveAsync<T>(name, messageName, timeout);
}
