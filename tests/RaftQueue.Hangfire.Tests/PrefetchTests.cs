using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class PrefetchTests(Cluster cluster)
{
    [Theory]
    [InlineData(null, true)]
    [InlineData(0, false)]
    [Trait("Category", "Long")]
    public async Task OneWorkerHoldsSeveralLeasesUnlessPrefetchingIsOff(int? maxPrefetch, bool overlaps)
    {
        string queue = $"prefetch-{Guid.NewGuid():N}";
        string[] ids;
        await using (App producer = await App.StartAsync(cluster.Options))
            ids = [.. Enumerable.Range(0, 100).Select(_ => producer.Client.Enqueue(queue, () => StarvedProgram.DoNothing()))];
        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options))
                .AddRaftQueueHangfireServer(options =>
                    (options.Queues, options.WorkerCount, options.MaxPrefetch) = ([queue], 1, maxPrefetch)
                )
        );
        JobInfo[] jobs = await Task.WhenAll(ids.Select(id => cluster.WaitForAsync(id, job => job.IsFinished)));
        Assert.Equal(overlaps, jobs.Zip(jobs.Skip(1)).Any(pair => pair.Second.StartedAt < pair.First.FinishedAt));
    }
}
