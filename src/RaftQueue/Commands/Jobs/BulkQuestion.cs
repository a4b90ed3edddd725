using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Counts the jobs of a bulk command, and asks on a terminal. Each command needs its own instance.</summary>
/// <param name="verb">The first word of the question.</param>
/// <param name="done">Its past participle.</param>
internal sealed class BulkQuestion(string verb, string done)
{
    private readonly Option<bool> _yes = new("--yes") { Description = "Do not count the jobs and ask on a terminal." };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Only count the jobs that would be selected." };

    public Option[] Options => [_yes, _dryRun];

    /// <summary>Returns the exit code if the command must end here, or else the time of any count.</summary>
    /// <param name="describe">Returns the words for a number of the jobs.</param>
    /// <param name="remark">Text that ends the question.</param>
    public async Task<(int? Exit, DateTimeOffset? CountedAt)> AskAsync(
        ClientCommand run,
        JobFilter filter,
        BulkAction? action,
        Func<long, string> describe,
        string remark = ""
    )
    {
        bool isDryRun = run.Parsed.GetValue(_dryRun);
        if (!isDryRun && (!Question.CanAsk || run.Parsed.GetValue(_yes)))
            return default;
        JobCount count;
        try
        {
            count = await JobsCountCommand.CountAsync(run, filter, action);
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden" && !isDryRun)
        {
            Colored.WriteError($"could not count the jobs. To change them without a count, add --yes. {exception.Message}");
            return (ExitCode.Failed, null);
        }

        if (isDryRun || count.Count == 0)
            return (JobsCountCommand.Write(run, count, $"{describe(count.Count)} {(isDryRun ? "would" : "to")} be {done}"), null);
        return Question.IsConfirmed($"{verb} {describe(count.Count)}{remark}?")
            ? (null, count.CountedAt)
            : (ExitCode.Fail("nothing was changed."), null);
    }
}
