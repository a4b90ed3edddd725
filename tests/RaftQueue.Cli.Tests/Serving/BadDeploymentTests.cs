using System.Text.RegularExpressions;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;

namespace RaftQueue.Cli.Tests;

/// <summary>Types the commands of the runbook "A bad deployment" into a terminal, in their order.</summary>
[Trait("Category", "Long")]
public sealed partial class BadDeploymentTests(LocalCluster cluster) : IClassFixture<LocalCluster>, IDisposable
{
    private readonly RaftQueueClient _client = new(cluster.Http(1));

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task TheRunbookRepairsExactlyTheJobsThatTheDeploymentFailed()
    {
        string old = await _client.FailNewAsync("mail");
        string cancelled = (await _client.EnqueueAsync("mail", new NewJob())).Id;
        await _client.CancelAsync(cancelled);
        DateTimeOffset deployedAt = (await _client.GetJobAsync(old))!.FinishedAt!.Value;
        string dead = await _client.FailNewAsync("mail");
        string retrying = await _client.FailNewAsync("mail", dead: false);
        await _client.Administration.PutQueueAsync("mail", new QueueSettings { DeadLetterQueue = "letters" });
        await _client.FailNewAsync("mail");
        await _client.Administration.PutQueueAsync("sms", new QueueSettings { DeadLetterQueue = "letters" });
        await _client.FailNewAsync("sms");
        await Run.UntilAsync("the dead letters arrive", async () =>
            (await _client.Administration.CountJobsAsync(new JobFilter { Queue = "letters" })).Count == 2
        );

        (string Command, string Shown)[] steps =
        [
            ("queues pause", "mail"),
            ("jobs count", "2"),
            ("jobs count", "2"),
            ("jobs mail", "boom"),
            ("job ", "boom"),
            ("jobs retry", "Retry 1 dead job in mail?"),
            ("jobs retry", "Retry 1 job in mail?"),
            ("jobs return", "Return 2 jobs in letters?"),
            ("queues resume", "mail"),
            ("jobs mail", old),
            ("jobs delete", "Delete 1 job in mail?"),
        ];
        string[] commands = CommandsOf("## 9. A bad deployment", "mail");
        Assert.Equal(steps.Length, commands.Length);
        foreach ((string command, (string start, string shown)) in commands.Zip(steps))
        {
            Assert.StartsWith(start, command, StringComparison.Ordinal);
            string typed = command
                .Replace("TIME", $"{deployedAt:O}", StringComparison.Ordinal)
                .Replace(" ID", $" {dead}", StringComparison.Ordinal);
            Assert.Contains(shown, (await PseudoTerminal.RunAsync(cluster, typed, "y")).Ok(), StringComparison.Ordinal);
        }

        await Run.UntilAsync("the moved job arrives", async () => await cluster.CountAsync("mail", "ready") == 3);
        await Run.UntilAsync("the other queue's job returns there", async () => await cluster.CountAsync("sms", "ready") == 1);
        Assert.Equal([dead, retrying], (await DrainAsync("mail"))[..^1]);
        Assert.Equal(JobState.Cancelled, (await _client.GetJobAsync(cancelled))!.State);
        Assert.Equal(0, await cluster.CountAsync("mail", "dead"));
    }

    [Fact]
    public async Task AnOrderedQueueKeepsItsOrder()
    {
        string[] commands = CommandsOf("### Ordered queues", "accounts");
        Assert.Equal(3, commands.Length);
        (await PseudoTerminal.RunAsync(cluster, commands[0], "y")).Ok();
        List<string> ids = [];
        for (int i = 0; i < 3; i++)
            ids.Add((await _client.EnqueueAsync("accounts", new NewJob { Group = "g" })).Id);
        await _client.FailNextAsync("accounts");
        Assert.Empty(await DrainAsync("accounts"));

        Assert.Contains(ids[0], (await PseudoTerminal.RunAsync(cluster, commands[1], "y")).Ok(), StringComparison.Ordinal);
        (await PseudoTerminal.RunAsync(cluster, commands[2], "y")).Ok();
        Assert.Equal(ids, await DrainAsync("accounts"));
    }

    /// <summary>Returns the arguments of each command between a heading and the next one.</summary>
    private static string[] CommandsOf(string heading, string queue)
    {
        string page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "runbooks.md"));
        string section = page.Split($"\n{heading}\n")[1].Split("\n#")[0];
        return
        [
            .. Command()
                .Matches(section)
                .Select(match => match.Groups["arguments"].Value)
                .Select(command => command.Replace("LETTERS", "letters", StringComparison.Ordinal))
                .Select(command => command.Replace("QUEUE", queue, StringComparison.Ordinal)),
        ];
    }

    [GeneratedRegex("`raftqueue (?<arguments>[^`]+)`", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Command();

    private async Task<List<string>> DrainAsync(string queue)
    {
        List<string> ids = [];
        while (await _client.Leases.LeaseAsync(new LeaseRequest([queue])) is [var job])
        {
            ids.Add(job.Id);
            await _client.Leases.AckAsync(new Ack(job.Lease!.Token!));
        }

        return ids;
    }
}
