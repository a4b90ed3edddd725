using System.Text;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;

namespace RaftQueue.Competitors;

/// <summary>
/// A queue in RaftQueue, or in another system with the same HTTP API. All calls go directly to the leader, as they do in the
/// RabbitMQ comparison.
/// </summary>
internal sealed class RaftQueuePeer(RaftQueueClient client, HttpClient http, string queue) : IPeer
{
    private static readonly NewJob Job = new() { Payload = JsonText.FromString(IPeer.Payload), Keep = TimeSpan.FromSeconds(1) };
    private static readonly string JobJson = $$"""{"payload":"{{IPeer.Payload}}","keepMs":1000}""";

    /// <summary>Finds the leader and connects to it.</summary>
    /// <param name="servers">The comma-separated addresses of the nodes.</param>
    /// <param name="queue">The queue, which is created by the first job.</param>
    public static async Task<IPeer> OpenAsync(string servers, string queue)
    {
        using var any = new RaftQueueClient([.. servers.Split(',').Select(server => new Uri(server))]);
        ShardInfo shard = (await any.Administration.GetClusterAsync()).Shards[0];
        string leader = shard.Members.Single(member => member.Id == shard.Leader).Http!;
        return new RaftQueuePeer(new RaftQueueClient(new Uri(leader)), new HttpClient { BaseAddress = new Uri(leader) }, queue);
    }

    public async Task<string> EnqueueAsync() => (await client.EnqueueAsync(queue, Job)).Id;

    public async Task EnqueueOverHttpAsync()
    {
        using var body = new StringContent(JobJson, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.PostAsync($"/v1/queues/{queue}/jobs", body);
        response.EnsureSuccessStatusCode();
    }

    public Task EnqueueBatchAsync(int jobs) => client.EnqueueManyAsync(queue, [.. Enumerable.Repeat(Job, jobs)]);

    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
    {
        IReadOnlyList<JobInfo> jobs = await client.Leases.LeaseAsync(new LeaseRequest([queue]) { MaxJobs = maxJobs });
        if (jobs.Count > 0)
            await client.Leases.AckAsync([.. jobs.Select(job => new Ack(job.Lease!.Token!))]);
        return [.. jobs.Select(job => job.Id)];
    }

    public Task WorkAsync(Action<string> finished, CancellationToken stop)
    {
        var options = new WorkerOptions
        {
            Queues = [queue],
            Concurrency = 1000,
            OnFinished = (run, _, _) => finished(run.Job.Id),
        };
        return new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done())).RunAsync(stop);
    }

    public ValueTask DisposeAsync()
    {
        client.Dispose();
        http.Dispose();
        return ValueTask.CompletedTask;
    }
}
