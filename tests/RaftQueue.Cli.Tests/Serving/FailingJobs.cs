using RaftQueue.Client;
using RaftQueue.Client.Leases;

namespace RaftQueue.Cli.Tests;

internal static class FailingJobs
{
    /// <summary>Leases the queue's next job, fails it for good or for an hour, and returns its id.</summary>
    public static async Task<string> FailNextAsync(this RaftQueueClient client, string queue, bool dead = true)
    {
        JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest([queue])));
        var nack = new Nack(job.Lease!.Token!) { Error = "boom" };
        await client.Leases.NackAsync(dead ? nack with { Dead = true } : nack with { Delay = TimeSpan.FromHours(1) });
        return job.Id;
    }

    public static async Task<string> FailNewAsync(this RaftQueueClient client, string queue, bool dead = true)
    {
        await client.EnqueueAsync(queue, new NewJob());
        return await client.FailNextAsync(queue, dead);
    }
}
