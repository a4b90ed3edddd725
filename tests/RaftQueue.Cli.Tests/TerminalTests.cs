namespace RaftQueue.Cli.Tests;

/// <summary>Tests the behavior on an interactive terminal, which <c>script</c> provides.</summary>
[Trait("Category", "Long")]
public sealed class TerminalTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private const string Escape = "\e[3";

    [Fact]
    public async Task StatesAreColouredOnATerminalUnlessDisabled()
    {
        (await cluster.CommandAsync("enqueue", "colours", "1", "--max-attempts", "1")).Ok();
        await cluster.CommandAsync("work", "colours", "--drain", "--", "false");
        Assert.DoesNotContain(Escape, (await cluster.CommandAsync("jobs", "colours")).Ok(), StringComparison.Ordinal);
        Assert.Contains(Escape, await OnTerminalAsync("jobs colours"), StringComparison.Ordinal);
        Assert.Contains(Escape, await OnTerminalAsync("job absent; true"), StringComparison.Ordinal);
        Assert.DoesNotContain(Escape, await OnTerminalAsync("jobs colours", "NO_COLOR=1 "), StringComparison.Ordinal);
    }

    [Fact]
    public async Task JobTextCannotInjectTerminalControlCodes()
    {
        string id = (await cluster.CommandAsync("enqueue", "steering", "1", "--max-attempts", "1")).Ok();
        Run.Result work = await cluster.CommandAsync(
            "work",
            "steering",
            "--once",
            "--",
            "sh",
            "-c",
            """printf 'a\033]0;owned\007b\rc\302\2331mé\n' >&2; exit 1"""
        );
        string[] shown =
        [
            work.Output,
            (await cluster.CommandAsync("job", id)).Ok(),
            (await cluster.CommandAsync("jobs", "steering")).Ok(),
        ];
        Assert.All(shown, text =>
        {
            Assert.Contains("a␛]0;owned␇b", text, StringComparison.Ordinal);
            Assert.DoesNotContain(text, letter => char.IsControl(letter) && letter != '\n');
        });
    }

    [Fact]
    public async Task WorkPrintsItsQueuesAndASummary()
    {
        for (int i = 0; i < 2; i++)
            (await cluster.CommandAsync("enqueue", "memo", $"{i}", "--max-attempts", "1")).Ok();
        string output = await OnTerminalAsync("work memo --drain -- grep 1");
        Assert.Contains("waiting for jobs in memo", output, StringComparison.Ordinal);
        Assert.Contains("1 succeeded, 1 failed, 0 released", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheShellCompletesNamesOfQueues()
    {
        (await cluster.CommandAsync("enqueue", "completed", "1")).Ok();
        await Run.UntilAsync("the cluster returns its queues in time", async () =>
            (await cluster.CommandAsync("[suggest:15]", "raftqueue work ")).Lines.Contains("completed")
        );
        string script = (await Run.ToEndAsync("completion", "bash")).Ok();
        const string Press =
            "\nCOMP_LINE='raftqueue queues pau' COMP_POINT=20 COMP_WORDS=(raftqueue queues pau) COMP_CWORD=2; "
            + "_raftqueue; echo \"${COMPREPLY[@]}\"";
        Assert.Equal("pause", (await Run.ShellAsync(cluster.Environment, script + Press)).Ok());
    }

    [Fact]
    public async Task TopShowsQueuesNodesAndRunningJobs()
    {
        string id = (await cluster.CommandAsync("enqueue", "seen", "1")).Ok();
        using var scratch = new Scratch();
        string go = scratch.Path("go");
        Task<Run.Result> work = cluster.CommandAsync(
            "work",
            "seen",
            "--worker",
            "ada",
            "--once",
            "--",
            "sh",
            "-c",
            $"until test -e {go}; do sleep 0.05; done"
        );
        await Run.UntilAsync("a job runs", async () => await cluster.CountAsync("seen", "leased") == 1);
        string screen = (await cluster.CommandAsync("top")).Ok();
        Assert.Matches($"ada +seen +{id} +1 ", screen);
        Assert.Matches("seen +0 +1 ", screen);
        Assert.Matches("[123] +leader +http://127.0.0.1:", screen);
        Assert.Equal(id, (await cluster.JsonAsync("top")).GetProperty("running")[0].GetProperty("id").GetString());

        // The command must leave the alternate screen when it exits.
        Run.Result live = await Run.ShellAsync(
            cluster.Environment,
            "printf q | TERM=xterm script -qec 'raftqueue top' /dev/null"
        );
        Assert.Contains(id, live.Ok(), StringComparison.Ordinal);
        Assert.EndsWith("\e[?1049l", live.Output, StringComparison.Ordinal);
        await File.WriteAllTextAsync(go, "");
        (await work).Ok();
    }

    private async Task<string> OnTerminalAsync(string arguments, string variables = "") =>
        (
            await Run.ShellAsync(cluster.Environment, $"TERM=xterm script -qec \"{variables}raftqueue {arguments}\" /dev/null")
        ).Ok();
}
