using System.CommandLine;
using System.Text.RegularExpressions;
using RaftQueue.Commands;
using RaftQueue.Help;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the help pages and error hints that a new user sees.</summary>
public sealed partial class HelpTests
{
    public static TheoryData<string> Commands()
    {
        var names = new TheoryData<string>();
        Add(RaftQueueCommand.Build([]), "raftqueue");
        return names;

        void Add(Command command, string name)
        {
            names.Add(name);
            foreach (Command child in command.Subcommands.Where(child => !child.Hidden))
                Add(child, $"{name} {child.Name}");
        }
    }

    /// <summary>The examples must parse; the jobs and files that they mention need not exist.</summary>
    [Theory]
    [MemberData(nameof(Commands))]
    public void EveryCommandHasAtLeastTwoValidExamples(string command)
    {
        IReadOnlyList<string> examples = Examples.Of(command);
        Assert.InRange(examples.Count, 2, 3);
        foreach (string example in examples)
        {
            string line = example[example.IndexOf("raftqueue", StringComparison.Ordinal)..]
                .Split(" -- ")[0]
                .Split(" | ")[0]
                .Split(" > ")[0]
                .TrimEnd(')');
            Assert.StartsWith(command, line, StringComparison.Ordinal);
            string[] words = [.. Word().Matches(line).Skip(1).Select(word => word.Value.Trim('\'', '"'))];
            if (words[0] != "serve")
                Assert.Empty(RaftQueueCommand.Build([]).Parse(words).Errors);
        }
    }

    [Theory]
    [InlineData("jobs --type a delete q --state dead", "--type before 'delete'")]
    [InlineData("jobs q cancel --type a", "QUEUE before 'cancel'")]
    [InlineData("queues --server http://127.0.0.1:1 purge q", "--server before 'purge'")]
    public void InputBeforeASubcommandIsRejected(string line, string error) =>
        Assert.Contains(RaftQueueCommand.Build([]).Parse(line).Errors, one =>
            one.Message.StartsWith(error, StringComparison.Ordinal)
        );

    [Theory]
    [InlineData("job change", "<ID> [<PAYLOAD>] [options]")]
    [InlineData("jobs retry", "[<QUEUE>] [options]")]
    [InlineData("limits cancel-holders", "<NAME> [options]")]
    [Trait("Category", "Long")]
    public async Task UsageHasEachArgumentOnce(string command, string rest) =>
        Assert.Contains(
            $"Usage:\n  raftqueue {command} {rest}\n",
            (await Run.ToEndAsync(["help", .. command.Split(' ')])).Ok(),
            StringComparison.Ordinal
        );

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheHelpPageOfWorkShowsWhereTheCommandGoes()
    {
        string page = (await Run.ToEndAsync("help", "work")).Ok();
        Assert.Equal(page, (await Run.ToEndAsync("work", "--help")).Ok());
        Assert.Contains("raftqueue work <QUEUE>... [options] -- COMMAND", page, StringComparison.Ordinal);
        Assert.Contains("Examples:\n  raftqueue work ", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unknown command or option 'quues' for 'raftqueue'. Did you mean 'queues'?", "quues")]
    [InlineData("unknown command or option '--sate' for 'raftqueue jobs'. Did you mean '--state'?", "jobs q --sate dead")]
    [InlineData("unknown option --onec.", "work q --onec")]
    [InlineData("unknown command or option 'nonsense' for 'raftqueue'.", "nonsense")]
    [Trait("Category", "Long")]
    public async Task AMisspelledWordIsReportedWithASuggestion(string expected, string arguments)
    {
        Run.Result result = await Run.ToEndAsync(arguments.Split(' '));
        Assert.Equal(2, result.Code);
        Assert.Equal($"raftqueue: {expected}", result.ErrorLines[0]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task WithoutACommandTheHelpPageIsShown()
    {
        Run.Result result = await Run.ToEndAsync();
        Assert.Equal(2, result.Code);
        Assert.Contains("Examples:", result.Error, StringComparison.Ordinal);
    }

    [GeneratedRegex("""'[^']*'|"[^"]*"|[^ ]+""", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Word();
}
