using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Changes the jobs that match a filter. On a terminal, it counts them and asks first.</summary>
/// <param name="done">The action's past participle.</param>
internal sealed class JobsChangeCommand(BulkAction action, string done)
{
    private readonly JobFilterOptions _filter = new(action);
    private readonly Option<bool> _all = new("--all")
    {
        Description = "Select all jobs in all queues. Required if no queue or filter is given.",
    };
    private readonly Option<string> _to = new("--to")
    {
        Description = "The destination queue.",
        HelpName = "QUEUE",
        Required = true,
    };
    private readonly BulkQuestion _question = new($"{action}", done);

    public Command Build(string name, string description)
    {
        Symbol[] own = action == BulkAction.Move ? [_all, _to] : [_all];
        return ClientCommand.Build(name, description, [.. _filter.Symbols, .. own, .. _question.Options], RunAsync);
    }

    private async Task<int> RunAsync(ClientCommand run)
    {
        JobFilter filter = ReadFilter(run.Parsed);
        var options = new ChangeJobsOptions
        {
            All = run.Parsed.GetValue(_all),
            Destination = action == BulkAction.Move ? run.Parsed.GetValue(_to) : null,
        };
        string target = options.Destination is null ? "" : $" to {options.Destination}";
        (int? exit, DateTimeOffset? countedAt) = await _question.AskAsync(
            run,
            filter,
            action,
            jobs => Describe(jobs, filter),
            target
        );
        if (exit is not null)
            return exit.Value;
        // A tree's cancellation must also reach the children that its jobs create meanwhile.
        options.CountedAt = filter.Tree is null ? countedAt : null;
        int code = await OperationCommand.FollowAsync(
            run,
            await run.Client.Administration.ChangeJobsAsync(filter, action, options)
        );
        if (action == BulkAction.Cancel && code == ExitCode.Success)
            await ReportRemainingAsync(run, filter);
        if (SelectsOnlyDead(filter) && filter.HoldsGroup is null)
            Console.Error.WriteLine("raftqueue: this retries only dead jobs. To end backoffs, add --retrying.");
        return code;
    }

    private JobFilter ReadFilter(ParseResult parsed)
    {
        JobFilter filter = _filter.Read(parsed);
        if (filter.Tree is not null && action != BulkAction.Cancel)
            throw new UsageException("--tree only lists or cancels jobs, and a tree's cancellation cannot be undone.");
        if (filter.HoldsLimit is not null)
            throw new UsageException("--holds-limit only lists or counts jobs, because a bulk change cannot end a lease.");
        if (!parsed.GetValue(_all) && filter.ToQuery().Length == 0)
            throw new UsageException(
                "no jobs selected. Specify a QUEUE or a filter such as --state or --type, "
                    + "or use --all for the jobs of all queues."
            );
        return filter;
    }

    private bool SelectsOnlyDead(JobFilter filter) =>
        action == BulkAction.Retry && filter is { Retrying: not true, States: null, Ids: null };

    private string Describe(long jobs, JobFilter filter) =>
        Words.Count(jobs, SelectsOnlyDead(filter) ? "dead job" : "job")
        + (
            filter.Queue is { } queue ? $" in {queue}"
            : filter is { Tree: null, Ids: null } ? " in all queues"
            : ""
        );

    private static async Task<bool> IsHeldAsync(ClientCommand run, string queue, string group) =>
        await run.Client.Administration.GetQueueAsync(queue) is { HeldGroups: > 0 }
        && await run.Client.Administration.CountJobsAsync(
            new JobFilter
            {
                Queue = queue,
                Group = group,
                HoldsGroup = true,
            }
        )
            is { Count: > 0 };

    /// <summary>A cancel misses the jobs that arrive after it, such as follow-up jobs in transit between shards.</summary>
    private static async Task ReportRemainingAsync(ClientCommand run, JobFilter filter)
    {
        const int MaxCounted = 1_000;
        const int WatchMs = 500;
        JobState[] unfinished = [JobState.Scheduled, JobState.Blocked, JobState.Ready, JobState.Leased];
        JobState[] states = [.. unfinished.Intersect(filter.States ?? unfinished)];
        if (states.Length == 0 || filter.HoldsGroup is true)
            return;
        string path = $"v1/jobs?limit={MaxCounted}&fields=cancelRequested{(filter with { States = states }).ToQuery()}";
        try
        {
            if (filter is { Queue: { } queue, Group: { } group } && await IsHeldAsync(run, queue, group))
                Console.Error.WriteLine("raftqueue: a dead job still holds this group. To cancel it too, add --holds-group.");

            // A listing does not show jobs in transit either, so one empty result says little about a fast chain.
            var watch = Stopwatch.StartNew();
            int count;
            while ((count = await CountAsync()) == 0 && watch.ElapsedMilliseconds < WatchMs)
                await Task.Delay(WatchMs / 20);
            if (count == 0)
                return;
            string jobs = "at least " + Words.Count(count, "unfinished job");
            Console.Error.WriteLine(
                $"raftqueue: the filter still matches {jobs}. Repeat the cancel to include jobs that arrived or failed later."
            );
        }
        catch (RaftQueueException exception)
        {
            // The cancel has succeeded, and a token may be allowed to cancel jobs but not to list them.
            Console.Error.WriteLine($"raftqueue: could not check whether jobs still match: {exception.Message}");
        }

        ValueTask<int> CountAsync() =>
            run.ListAsync(path, "jobs")
                .Where(job => !(job.TryGetProperty("cancelRequested", out JsonElement requested) && requested.GetBoolean()))
                .Take(MaxCounted)
                .CountAsync();
    }
}
