using RaftQueue.Client;
using RaftQueue.Client.Leases;
using RaftQueue.Harness;

namespace RaftQueue.Memory;

/// <summary>
/// A heavy but legitimate workload: batches of almost 8 MiB are enqueued and leased through every node while hundreds of workers
/// long-poll.
/// </summary>
internal sealed class HeavyWork(IReadOnlyList<ClusterNode> nodes)
{
    private const int Movers = 12;
    private const int Workers = 300;
    private const int WorkerQueues = 30;

    /// <summary>
    /// The number of small jobs in circulation. It is lower than the number of workers, so that most workers are waiting.
    /// </summary>
    private const int SmallJobs = 60;

    private int _batches;
    private int _small;
    private int _rejected;

    // The memory bound says nothing about a node that rejects almost everything.
    private bool HasDoneEnough => _batches >= Movers && _small >= SmallJobs;

    /// <summary>Runs the workload and returns a summary.</summary>
    public async Task<string> RunAsync(TimeSpan duration)
    {
        RaftQueueClient[] clients = [.. nodes.Select(node => new RaftQueueClient(node.Address))];
        using var end = new CancellationTokenSource(duration);
        for (int number = 0; number < SmallJobs; number++)
            await clients[0].EnqueueAsync(SmallQueue(number), new NewJob(), cancellationToken: CancellationToken.None);
        await Task.WhenAll([
            .. Enumerable
                .Range(0, Movers)
                .Select(number => RepeatAsync(() => MoveAsync(clients[number % clients.Length], number), end.Token)),
            .. Enumerable
                .Range(0, Workers)
                .Select(number => RepeatAsync(() => WorkAsync(clients[number % clients.Length], number), end.Token)),
        ]);
        foreach (RaftQueueClient client in clients)
            client.Dispose();
        if (!HasDoneEnough)
            throw new IOException("The workload made no progress.");
        return $"{_batches:N0} batches and {_small:N0} small jobs processed, {_rejected:N0} calls rejected";
    }

    /// <summary>
    /// Repeats the work until the run ends. Rejected calls are only counted, because a slow machine causes some and they are
    /// irrelevant to memory use.
    /// </summary>
    private async Task RepeatAsync(Func<Task> work, CancellationToken end)
    {
        double giveUpAt = Clock.Now + Clock.TimeoutSeconds;
        while (!end.IsCancellationRequested || (!HasDoneEnough && Clock.Now < giveUpAt))
        {
            try
            {
                await work();
            }
            catch (RaftQueueException)
            {
                Interlocked.Increment(ref _rejected);
            }
        }
    }

    private async Task MoveAsync(RaftQueueClient client, int number)
    {
        string queue = $"batches-{number}";
        (int jobs, int bytes) = number % 2 == 0 ? (1000, 8_000) : (8, 1_040_000);
        var job = new NewJob { Payload = JsonText.FromString(new string('x', bytes)) };
        await client.EnqueueManyAsync(queue, [.. Enumerable.Repeat(job, jobs)]);
        IReadOnlyList<JobInfo> leased;
        while ((leased = await client.Leases.LeaseAsync(new LeaseRequest([queue]) { MaxJobs = jobs })).Count > 0)
        {
            await client.Leases.AckAsync([.. leased.Select(one => new Ack(one.Lease!.Token!))]);
        }

        Interlocked.Increment(ref _batches);
    }

    private async Task WorkAsync(RaftQueueClient client, int number)
    {
        string queue = SmallQueue(number);
        foreach (JobInfo job in await client.Leases.LeaseAsync(new LeaseRequest([queue]) { Wait = TimeSpan.FromSeconds(2) }))
        {
            await client.Leases.AckAsync(job.Lease!.Token!);
            await client.EnqueueAsync(queue, new NewJob());
            Interlocked.Increment(ref _small);
        }
    }

    private static string SmallQueue(int number) => $"small-{number % WorkerQueues}";
}
