using RaftQueue.Client;
using RaftQueue.Client.Leases;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that the command reveals why a job is held back, or is not.</summary>
[Collection(OnSteadyCluster.Name)]
[Trait("Category", "Long")]
public sealed partial class JobNoticeTests(SteadyCluster cluster)
{
    [Fact]
    public async Task ANewLimitStartsFromTheLongestMatchingPattern()
    {
        await SetAsync("hook*", "--rate", "1/s");
        await SetAsync("hook:*", "--rate", "10/s", "--concurrency", "2", "--scope", "shard");
        Assert.Equal("hook:7: concurrency 0, 10/s, in each shard", await SetAsync("hook:7", "--concurrency", "0"));
        Assert.Equal("hook:7: concurrency 5, 10/s, in each shard", await SetAsync("hook:7", "--concurrency", "5"));
        Assert.Equal("hook:eu:*: concurrency 2, in each shard", await SetAsync("hook:eu:*", "--rate", "none"));
        Assert.Equal("hook:eu:*: concurrency 3, in each shard", await SetAsync("hook:eu:*", "--concurrency", "3"));
    }

    [Fact]
    public async Task ALimitThatDoesNotExistIsMarked()
    {
        await SetAsync("tenant:*", "--concurrency", "1");
        string id = (await cluster.CommandAsync("enqueue", "misspelled", "--limit", "tenant:7", "--limit", "tennant:7")).Ok();
        Assert.Contains(
            "limits:     tenant:7, tennant:7 (does not exist, so it limits nothing)",
            (await cluster.CommandAsync("job", id)).Lines
        );
    }

    [Fact]
    public async Task TheLatestReleasesReasonFollowsTheState()
    {
        string reason = string.Concat(Enumerable.Repeat("The code no longer reaches the wait. ", 11)) + "Deploy it.";
        using var client = new RaftQueueClient(cluster.Http(1));
        string id = (await client.EnqueueAsync("unreached", new NewJob())).Id;
        foreach ((string text, int hours) in new[] { ("Earlier.", 0), (reason, 1) })
        {
            JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["unreached"])));
            await client.Leases.ReleaseAsync(new Release(job.Lease!.Token!) { Reason = text, Delay = TimeSpan.FromHours(hours) });
        }

        Assert.Contains(
            $"state:      scheduled\nreleased:   2 times. {reason}\n",
            (await cluster.CommandAsync("job", id)).Ok(),
            StringComparison.Ordinal
        );
    }

    private async Task<string> SetAsync(params string[] arguments) =>
        (await cluster.CommandAsync(["limits", "set", .. arguments])).Ok();
}
