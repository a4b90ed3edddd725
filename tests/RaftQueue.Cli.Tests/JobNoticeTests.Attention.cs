using System.Text.Json;

namespace RaftQueue.Cli.Tests;

public sealed partial class JobNoticeTests
{
    private Uri Node => cluster.Http(1);

    [Fact]
    public async Task AReplacementNamesTheRunningJobThatItWaitsFor()
    {
        string[] save = ["enqueue", "versions", "--unique-key", "k", "--replace"];
        string first = await OutputAsync([.. save, "1"]);
        await Node.LeaseAsync("versions");
        string second = await OutputAsync([.. save, "2"]);
        Assert.Equal($"{second} duplicate, replaced", await OutputAsync([.. save, "3"]));
        Assert.Matches(
            $"(?s)blocked \\(predecessor\\).*waits for:  {first}, an earlier job with its unique key.*payload: +3",
            await OutputAsync("job", second)
        );
        Assert.Matches($"{second} .*blocked, after an earlier version", await OutputAsync("jobs", "versions"));
    }

    [Fact]
    public async Task HeldGroupsAreShownListedAndReleased()
    {
        Assert.Equal("held: on dead hold", await OutputAsync("queues", "set", "held", "--on-dead", "hold"));
        string[] dead = [await KillAsync(null), await KillAsync("a"), await KillAsync("b"), await KillAsync("c")];
        foreach (string group in new[] { "a", "b", "c" })
            await Node.EnqueueAsync("held", $$"""{"group":"{{group}}"}""");

        Run.Result queues = await cluster.CommandAsync("queues");
        Assert.Matches("(?m)^held .*on dead hold +3 held groups", queues.Ok());
        Assert.Contains("raftqueue jobs --holds-group", queues.Error, StringComparison.Ordinal);
        Run.Result listed = await cluster.CommandAsync("jobs", "held", "--holds-group");
        Assert.Equal(dead[1..], listed.Lines.Skip(1).Select(line => line.Split(' ')[0]));
        Assert.Contains("dead, holds its group", listed.Ok(), StringComparison.Ordinal);
        Assert.Matches("holds: +its group, until you retry, cancel.*--on-dead continue", await OutputAsync("job", dead[1]));

        Assert.Equal($"{dead[1]} cancelled", await OutputAsync("job", "cancel", dead[1]));
        Assert.Equal("1 job", await OutputAsync("jobs", "retry", "held", "--holds-group", "--group", "b"));
        Assert.Equal("1 job", await OutputAsync("jobs", "cancel", "held", "--holds-group"));
        Assert.Equal((3, 1), (await cluster.CountAsync("held", "ready"), await cluster.CountAsync("held", "dead")));

        Assert.Equal(2, (await cluster.CommandAsync("queues", "set", "held", "--on-dead", "wait")).Code);
        Assert.Equal("held: no limits", await OutputAsync("queues", "set", "held", "--on-dead", "continue"));

        async Task<string> KillAsync(string? group)
        {
            string id = await Node.EnqueueAsync("held", JsonSerializer.Serialize(new { group, maxAttempts = 1 }));
            await Node.RunNextAsync("held", "nack");
            return id;
        }
    }

    [Fact]
    public async Task JobsWithUnreadMessagesAreShownListedAndDeleted()
    {
        string id = await Node.EnqueueAsync("unread", "{}");
        await Node.EnqueueAsync("unread", "{}");
        await OutputAsync("job", "send", id, "--name", "paid");
        for (int i = 0; i < 2; i++)
            await Node.RunNextAsync("unread", "ack");

        Run.Result queues = await cluster.CommandAsync("queues");
        Assert.Matches("(?m)^unread .*1 job with unread messages", queues.Ok());
        Assert.Contains("raftqueue jobs --unread-messages", queues.Error, StringComparison.Ordinal);
        Run.Result listed = await cluster.CommandAsync("jobs", "unread", "--unread-messages");
        Assert.Matches($"^{id} .*succeeded, 1 unread message", Assert.Single(listed.Lines.Skip(1)));
        Assert.Contains($"unread:     1 message ('raftqueue job messages {id}')", (await cluster.CommandAsync("job", id)).Lines);
        Run.Result retry = await cluster.CommandAsync("jobs", "retry", "unread", "--unread-messages");
        Assert.Equal(2, retry.Code);
        Assert.Contains("raftqueue job retry", retry.Error, StringComparison.Ordinal);
        Assert.Equal("1 job", await OutputAsync("jobs", "delete", "unread", "--unread-messages"));
        Assert.Equal(1, await cluster.CountAsync("unread", "succeeded"));
    }

    private async Task<string> OutputAsync(params string[] arguments) => (await cluster.CommandAsync(arguments)).Ok();
}
