using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Workers;

namespace RaftQueue.Sweep.Drivers;

internal sealed class DotNetDriver(RaftQueueClient client) : IDriver
{
    public int ProcessId => Environment.ProcessId;

    public async Task<int> RunAsync(string workload, string queue, int count, string[] payloads) =>
        workload switch
        {
            "work" => await WorkAsync(queue, count, _ => Task.FromResult(1)),
            "steps" => await WorkAsync(queue, count, job => StepsAsync(job, payloads)),
            "enqueue" => await EnqueueAsync(queue, payloads),
            "list" => await client.Administration.ListJobsAsync(new JobFilter { Queue = queue }).CountAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(workload)),
        };

    private static async Task<int> StepsAsync(RunningJob job, string[] payloads)
    {
        foreach ((int index, string payload) in payloads.Index())
            await job.StepAsync($"step-{index}", () => Task.FromResult(JsonNode.Parse(payload)));
        return payloads.Length;
    }

    private async Task<int> EnqueueAsync(string queue, string[] payloads)
    {
        foreach (string[] calls in payloads.Chunk(100))
            await Task.WhenAll(calls.Select(payload => client.EnqueueAsync(queue, JsonNode.Parse(payload))));
        return payloads.Length;
    }

    private async Task<int> WorkAsync(string queue, int count, Func<RunningJob, Task<int>> handle)
    {
        using var stop = new CancellationTokenSource();
        int handled = 0;
        await new Worker(client, new WorkerOptions { Queues = [queue], Concurrency = 10 }, HandleAsync).RunAsync(stop.Token);
        return handled;

        async Task<JobOutcome> HandleAsync(RunningJob job, CancellationToken _)
        {
            int items = await handle(job);
            if (Interlocked.Add(ref handled, items) == count)
                await stop.CancelAsync();
            return JobOutcome.Done();
        }
    }
}
