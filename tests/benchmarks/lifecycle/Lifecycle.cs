using System.Collections.Concurrent;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.Benchmarks;

/// <summary>
/// The workload of the first row in the comparison with other systems. Each of 1,000 callers enqueues a 100-byte job and waits
/// until a worker has acked it. The code uses only the parts of the client's API that earlier commits also have.
/// </summary>
internal sealed class Lifecycle(RaftQueueClient client, string queue)
{
    private const int Callers = 1000;

    private static readonly NewJob Job = new()
    {
        Payload = JsonText.FromString(new string('x', 100)),
        Keep = TimeSpan.FromSeconds(1),
    };

    public async Task<(long Jobs, double JobsPerSecond)> RunAsync(TimeSpan duration)
    {
        using var stop = new CancellationTokenSource();
        var finished = new ConcurrentDictionary<string, TaskCompletionSource>();
        TaskCompletionSource Completion(string id) =>
            finished.GetOrAdd(id, _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var options = new WorkerOptions
        {
            Queues = [queue],
            Concurrency = Callers,
            OnFinished = (run, _, _) => Completion(run.Job.Id).TrySetResult(),
        };
        Task working = new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done())).RunAsync(stop.Token);
        long jobs = 0;
        Task<double> measuring = CallRate.MeasureAsync(Callers, duration, async () =>
        {
            string id = await EnqueueAsync();
            await Completion(id).Task;
            finished.TryRemove(id, out _);
            Interlocked.Increment(ref jobs);
            return 1;
        });
        // The worker ends early only if it fails, so rethrow its exception.
        if (await Task.WhenAny(measuring, working) == working)
            await working;
        await stop.CancelAsync();
        await working;
        return (jobs, await measuring);
    }

    private async Task<string> EnqueueAsync() => (await client.EnqueueAsync(queue, Job)).Id;
}
