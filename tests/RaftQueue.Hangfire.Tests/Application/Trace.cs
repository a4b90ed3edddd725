using System.Collections.Concurrent;

namespace RaftQueue.Hangfire.Tests;

/// <summary>
/// What the jobs and filters of one scenario did. Each job receives the key of its trace as its first argument.
/// </summary>
public sealed class Trace
{
    private static readonly ConcurrentDictionary<string, Trace> All = new();

    private readonly ConcurrentQueue<string> _events = new();
    private int _running;

    public Trace() => All[Key] = this;

    public string Key { get; } = Guid.NewGuid().ToString("N");

    public int Count => _events.Count;

    /// <summary>Completed by the scenario, to let its jobs finish.</summary>
    public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static Trace Of(string key) => All[key];

    public static Trace Of(global::Hangfire.Common.Job job) => Of((string)job.Args[0]);

    public void Add(object? entry) => _events.Enqueue($"{entry}");

    /// <summary>Changes the number of running jobs, and returns it.</summary>
    public int AddRunning(int change) => Interlocked.Add(ref _running, change);

    public Task WaitForAsync(int count) => Eventually.TrueAsync(() => Count >= count, $"{count} events after: {this}");

    public override string ToString() => string.Join(", ", _events);
}
