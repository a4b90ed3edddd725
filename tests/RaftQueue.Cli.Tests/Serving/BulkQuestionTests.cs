using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>The count and the question before a bulk change, and the options of the filter.</summary>
[Trait("Category", "Long")]
public sealed class BulkQuestionTests(LocalCluster cluster) : IClassFixture<LocalCluster>, IDisposable
{
    private readonly RaftQueueClient _client = new(cluster.Http(1));

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task AConfirmedRetryLeavesOutTheJobsThatFailedAfterTheCount()
    {
        await _client.FailNewAsync("asked");
        await _client.EnqueueAsync("asked", new NewJob());
        Run.Result result = await PseudoTerminal.RunAsync(cluster, "jobs retry asked", async () =>
        {
            await _client.FailNextAsync("asked");
            await _client.FailNewAsync("asked");
            return "y";
        });
        Assert.Contains("Retry 1 dead job in asked? [y/N] ", result.Ok(), StringComparison.Ordinal);
        Assert.Equal((1, 2), (await cluster.CountAsync("asked", "ready"), await cluster.CountAsync("asked", "dead")));
    }

    [Fact]
    public async Task AConfirmedCancelReachesReadyJobsButNotNewOnes()
    {
        string counted = (await _client.EnqueueAsync("cancelled", new NewJob())).Id;
        Run.Result result = await PseudoTerminal.RunAsync(cluster, "jobs cancel cancelled", async () =>
        {
            await _client.EnqueueAsync("cancelled", new NewJob());
            return "yes";
        });
        Assert.Contains("still matches at least 1 unfinished job", result.Ok(), StringComparison.Ordinal);
        Assert.Equal(JobState.Cancelled, (await _client.GetJobAsync(counted))!.State);
    }

    [Theory]
    [InlineData("no", "", "n", 1, 1)]
    [InlineData("enter", "", "", 1, 1)]
    [InlineData("yes", "--yes", "n", 0, 0)]
    [InlineData("dry", "--dry-run --yes", "y", 0, 1)]
    [InlineData("none", "--type other", "y", 0, 1)]
    [InlineData("piped", "</dev/null", "n", 0, 0)]
    public async Task OnlyAQuestionThatIsDeclinedFails(string queue, string options, string answer, int code, int left)
    {
        await _client.FailNewAsync(queue);
        Run.Result result = await PseudoTerminal.RunAsync(cluster, $"jobs delete {queue} {options}", answer);
        Assert.Equal((code, code == 1), (result.Code, result.Output.Contains("[y/N]", StringComparison.Ordinal)));
        Assert.Equal($"{left}", await OutputAsync($"jobs count {queue}"));
    }

    [Theory]
    [InlineData("purge", "", "n", "Delete 1 job in ", 1)]
    [InlineData("purge", "", "y", "[y/N]", 0)]
    [InlineData("purge", "--dry-run", "y", "would be deleted", 1)]
    [InlineData("redrive", "", "n", "Retry 1 dead job in ", 1)]
    [InlineData("redrive", "--yes", "n", "1 job", 0)]
    public async Task PurgesAndRedrivesAskToo(string command, string options, string answer, string shown, int left)
    {
        string queue = command + options + answer;
        await _client.FailNewAsync(queue);
        Run.Result result = await PseudoTerminal.RunAsync(cluster, $"queues {command} {queue} {options}", answer);
        Assert.Contains(shown, result.Output, StringComparison.Ordinal);
        Assert.Equal($"{left}", await OutputAsync($"jobs count {queue} --state dead"));
    }

    [Fact]
    public async Task ACancelOfAGroupSaysThatADeadJobStillHoldsIt()
    {
        await OutputAsync("queues set held --on-dead hold");
        await _client.EnqueueAsync("held", new NewJob { Group = "g" });
        await _client.FailNextAsync("held");
        Run.Result result = await PseudoTerminal.RunAsync(cluster, "jobs cancel held --group g --yes", "n");
        Assert.Contains("--holds-group", result.Ok(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARetryLeavesCancelledJobsAloneAndSaysWhyItSkippedOthers()
    {
        await _client.CancelAsync((await _client.EnqueueAsync("invoices", new NewJob())).Id);
        await OutputAsync("enqueue invoices 1 --unique-key k");
        await _client.FailNextAsync("invoices");
        await OutputAsync("enqueue invoices 2 --unique-key k");
        Assert.Equal("1 dead job in invoices would be retried", await OutputAsync("jobs retry invoices --dry-run"));
        Assert.Equal(
            "0 jobs, 1 skipped\n  1 uniqueConflict: another job holds its unique key",
            await OutputAsync("jobs retry invoices")
        );
        Assert.Equal(1, await cluster.CountAsync("invoices", "cancelled"));
    }

    [Fact]
    public async Task ListsCountsAndChangesTakeTheSameFilter()
    {
        string dead = await _client.FailNewAsync("filtered");
        await _client.FailNewAsync("filtered", dead: false);
        await OutputAsync("schedules set hourly --queue filtered --every 1h");
        await OutputAsync("schedules run hourly");
        (string Filter, int Jobs)[] cases =
        [
            ("--failed-after 1h", 2),
            ("--failed-before 1h", 0),
            ("--created-after 2020-01-01T14:00", 3),
            ("--created-before 2020-01-01T14:00+01:00", 0),
            ("--schedule hourly", 1),
            ("--retrying false", 2),
            ($"--id {dead}", 1),
        ];
        foreach ((string filter, int jobs) in cases)
        {
            Assert.Equal($"{jobs}", await OutputAsync($"jobs count filtered {filter}"));
            Assert.Equal(jobs, (await cluster.CommandAsync($"jobs filtered --json {filter}".Split(' '))).Lines.Length);
            JsonElement count = await cluster.JsonAsync($"jobs move filtered --to other --dry-run {filter}".Split(' '));
            Assert.Equal(jobs, count.GetProperty("count").GetInt32());
        }
    }

    [Fact]
    public async Task TheOrderOfDeadJobsBeginsWithTheLastFailure()
    {
        string[] ids = [await _client.FailNewAsync("count"), await _client.FailNewAsync("count")];
        string[] lines = (await OutputAsync("jobs --order state -- count")).Split('\n')[1..];
        Assert.Equal([ids[1], ids[0]], lines.Select(line => line.Split(' ')[0]));
    }

    private async Task<string> OutputAsync(string command) => (await cluster.CommandAsync(command.Split(' '))).Ok();
}
