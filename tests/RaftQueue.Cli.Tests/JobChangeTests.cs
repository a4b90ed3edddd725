using System.Diagnostics;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that <c>raftqueue job change</c> clears a resume state only with the user's consent.</summary>
[Collection(OnSteadyCluster.Name)]
[Trait("Category", "Long")]
public sealed class JobChangeTests(SteadyCluster cluster)
{
    internal const string WithSteps = ""","resumeState":{"steps":{"charge":1,"refund":null}}""";
    private const string Listed = "The job will forget these finished steps:\n  charge\n  refund\n";

    [Fact]
    public async Task AScriptNeedsTheFlagToChangeThePayloadOfAJobWithSteps()
    {
        string id = await EnqueueWithStepsAsync("scripted");
        Run.Result rejected = await cluster.CommandWithInputAsync("y\n", "job", "change", id, "2");
        Assert.Equal(1, rejected.Code);
        Assert.Matches($"(?s){Listed}.*add --clear-resume-state", rejected.Error);
        Assert.Equal((1, true), await ReadAsync(id));

        Run.Result changed = await cluster.CommandAsync("job", "change", id, "2", "--clear-resume-state");
        Assert.Equal($"{id} ready", changed.Ok());
        Assert.Contains(Listed, changed.Error, StringComparison.Ordinal);
        Assert.Equal((2, false), await ReadAsync(id));
    }

    [Theory]
    [InlineData("", 1, true)]
    [InlineData("y", 2, false)]
    public async Task ATerminalListsTheStepsAndAsks(string answer, int payload, bool hasState)
    {
        string id = await EnqueueWithStepsAsync($"asked{answer}");
        Run.Result result = await Run.ShellAsync(cluster.Environment, $"echo {answer} | {OnTerminal(id)}");
        Assert.Matches($"(?s){Listed}.*Start the job over", result.Output.ReplaceLineEndings("\n"));
        Assert.Equal(hasState ? 1 : 0, result.Code);
        Assert.Equal((payload, hasState), await ReadAsync(id));
    }

    [Fact]
    public async Task AConfirmationDoesNotCoverStepsThatFinishLater()
    {
        string id = await EnqueueWithStepsAsync("overtaken");
        var environment = new Dictionary<string, string>(cluster.Environment);
        using Process terminal = Run.StartProgram("bash", environment, ["-c", OnTerminal(id)]);
        while (await terminal.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.Contains("refund", StringComparison.Ordinal))
                break;
        }

        await cluster.Http(1).RunNextAsync("overtaken", "release", ""","resumeState":{"steps":{"ship":1}}""");
        await terminal.StandardInput.WriteLineAsync("y");
        terminal.StandardInput.Close();
        Assert.Equal(1, await Run.ExitAsync(terminal));
        Assert.Contains("version_mismatch", await terminal.StandardOutput.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal((1, true), await ReadAsync(id));
    }

    private static string OnTerminal(string id) => $"TERM=xterm script -qec '{Run.Binary} job change {id} 2' /dev/null";

    private async Task<string> EnqueueWithStepsAsync(string queue)
    {
        string id = await cluster.Http(1).EnqueueAsync(queue, """{"payload":1}""");
        await cluster.Http(1).RunNextAsync(queue, "release", WithSteps);
        return id;
    }

    private async Task<(int Payload, bool HasState)> ReadAsync(string id)
    {
        JsonElement job = await cluster.JsonAsync("job", id);
        return (job.GetProperty("payload").GetInt32(), job.TryGetProperty("resumeState", out _));
    }
}
