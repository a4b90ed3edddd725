using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists the jobs that match a filter, and changes them in bulk.</summary>
internal sealed class JobsCommand
{
    private const string ShownFields =
        "queue,type,group,state,reason,limit,attempt,maxAttempts,failures,createdAt,startedAt,finishedAt,movedTo,error,"
        + "tags,payloadPreview";

    private readonly Argument<string?> _queue = new("QUEUE")
    {
        Description = "Only jobs in this queue.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string[]> _state = new("--state")
    {
        Description = "Only jobs in this state. Repeat to match any of several states.",
        HelpName = "STATE",
    };
    private readonly Option<string?> _type = new("--type") { Description = "Only jobs of this type.", HelpName = "TYPE" };
    private readonly Option<string[]> _tag = new("--tag")
    {
        Description = "Only jobs with this tag. Repeat to require several tags.",
        HelpName = "TAG",
    };
    private readonly Option<string?> _group = new("--group") { Description = "Only jobs in this group.", HelpName = "NAME" };
    private readonly Option<string?> _uniqueKey = new("--unique-key")
    {
        Description = "Only jobs that were enqueued with this unique key.",
        HelpName = "KEY",
    };
    private readonly Option<string?> _parent = new("--parent")
    {
        Description = "Only the follow-up jobs, children and events that this job created.",
        HelpName = "ID",
    };
    private readonly Option<string?> _tree = new("--tree")
    {
        Description = "Only this job, the children of its waits at any depth, and their events.",
        HelpName = "ID",
    };
    private readonly Option<string?> _worker = new("--worker")
    {
        Description = "Only jobs whose current or last lease belongs to this worker.",
        HelpName = "NAME",
    };
    private readonly Option<string?> _payload = new("--payload-contains")
    {
        Description = "Only jobs whose payload contains this text.",
        HelpName = "TEXT",
    };
    private readonly Option<string?> _error = new("--error-contains")
    {
        Description = "Only jobs whose error contains this text.",
        HelpName = "TEXT",
    };

    private readonly Option<bool> _retrying = new("--retrying")
    {
        Description = "Only jobs that are waiting to be retried after a failed attempt.",
    };

    private readonly Option<bool> _holdsGroup = new("--holds-group") { Description = "Only dead jobs that hold their groups." };

    private readonly Option<bool> _unreadMessages = new("--unread-messages")
    {
        Description = "Only jobs that succeeded with unread messages.",
    };

    private readonly Option<string?> _holdsLimit = new("--holds-limit")
    {
        Description = "Only running jobs that hold a permit of this limit, or of any limit with a prefix such as 'customer:*'.",
        HelpName = "NAME",
    };

    /// <summary>The accepted state names, including "running", which the dashboard uses for leased jobs.</summary>
    private static readonly Dictionary<string, JobState> States = new(
        Enum.GetValues<JobState>()
            .Where(state => state != JobState.Unknown)
            .Select(state => KeyValuePair.Create(JobCommand.StateName(state), state)),
        StringComparer.Ordinal
    )
    {
        ["running"] = JobState.Leased,
    };

    private JobsCommand() => _state.AcceptOnlyFromAmong([.. States.Keys]);

    public static Command Build()
    {
        var listing = new JobsCommand();
        var limit = new Option<int>("--limit")
        {
            Description = "Maximum number of jobs to list.",
            HelpName = "N",
            DefaultValueFactory = _ => 100,
        };
        var newest = new Option<bool>("--newest") { Description = "List the newest jobs first." };
        Symbol[] symbols = [.. listing.Symbols, listing._tree, listing._holdsLimit, newest, limit];
        Command command = ClientCommand.Build("jobs", "List jobs, oldest first.", symbols, run =>
            listing.ListAsync(run, run.Parsed.GetValue(newest), run.Parsed.GetValue(limit))
        );
        command.Add(
            BuildChange("retry", "Retry all matching dead and cancelled jobs, or end backoffs with --retrying.", BulkAction.Retry)
        );
        command.Add(
            BuildChange("cancel", "Cancel all matching unfinished jobs, or dead ones with --holds-group.", BulkAction.Cancel)
        );
        command.Add(BuildChange("delete", "Delete all matching finished jobs.", BulkAction.Delete));
        command.Add(BuildChange("move", "Move all matching waiting or dead jobs to another queue.", BulkAction.Move));
        return command;
    }

    private Symbol[] Symbols =>
        [
            _queue,
            _state,
            _type,
            _tag,
            _group,
            _uniqueKey,
            _parent,
            _worker,
            _payload,
            _error,
            _retrying,
            _holdsGroup,
            _unreadMessages,
        ];

    private static Command BuildChange(string name, string description, BulkAction action)
    {
        var chosen = new JobsCommand();
        var all = new Option<bool>("--all")
        {
            Description = "Select all jobs in all queues. Required if no queue or filter is given.",
        };
        var to = new Option<string>("--to")
        {
            Description = "The destination queue.",
            HelpName = "QUEUE",
            Required = true,
        };
        // The parser would otherwise mistake the option for the queue, and report the id as unknown.
        chosen._tree.Hidden = action != BulkAction.Cancel;
        Symbol[] own = action == BulkAction.Move ? [all, to, chosen._tree] : [all, chosen._tree];
        return ClientCommand.Build(name, description, [.. chosen.Symbols, .. own], async run =>
        {
            bool isAll = run.Parsed.GetValue(all);
            JobFilter filter = chosen.Filter(run.Parsed);
            if (filter.Tree is not null && action != BulkAction.Cancel)
                throw new UsageException("--tree only lists or cancels jobs, and a tree's cancellation cannot be undone.");
            if (!isAll && filter.ToQuery().Length == 0)
                throw new UsageException(
                    "no jobs selected. Specify a QUEUE or a filter such as --state or --type, "
                        + "or use --all for the jobs of all queues."
                );
            string id = await run.Client.Administration.ChangeJobsAsync(
                filter,
                action,
                new ChangeJobsOptions { All = isAll, Destination = action == BulkAction.Move ? run.Parsed.GetValue(to) : null }
            );
            int code = await OperationCommand.FollowAsync(run, id);
            if (action == BulkAction.Cancel && code == ExitCode.Success)
                await ReportRemainingAsync(run, filter);
            if (action == BulkAction.Retry && filter is { Retrying: null, States: null, HoldsGroup: not true })
                Console.Error.WriteLine("raftqueue: this retries dead and cancelled jobs. To end backoffs, add --retrying.");
            return code;
        });
    }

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
            // A listing does not show jobs in transit either, so one empty result says little about a fast chain.
            var watch = Stopwatch.StartNew();
            int count;
            while ((count = await CountAsync()) == 0 && watch.ElapsedMilliseconds < WatchMs)
                await Task.Delay(WatchMs / 20);
            if (count == 0)
                return;
            string jobs = "at least " + Words.Count(count, "unfinished job");
            Console.Error.WriteLine(
                $"raftqueue: the filter still matches {jobs}. A cancel misses jobs that arrive later; repeat it to include them."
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

    private JobFilter Filter(ParseResult parsed)
    {
        JobFilter filter = parsed.GetValue(_retrying) ? new() { Retrying = true } : new();
        if (parsed.GetValue(_holdsGroup))
            filter = filter with { HoldsGroup = true };
        if (parsed.GetValue(_unreadMessages))
            filter = filter with { HasUnreadMessages = true };
        if (parsed.GetValue(_state) is [_, ..] states)
            filter = filter with { States = [.. states.Select(state => States[state])] };
        if (parsed.GetValue(_tag) is [_, ..] tags)
            filter = filter with { Tags = tags };
        Add(parsed.GetValue(_queue), _queue, value => filter with { Queue = value });
        Add(parsed.GetValue(_type), _type, value => filter with { Type = value });
        Add(parsed.GetValue(_group), _group, value => filter with { Group = value });
        Add(parsed.GetValue(_uniqueKey), _uniqueKey, value => filter with { UniqueKey = value });
        Add(parsed.GetValue(_parent), _parent, value => filter with { Parent = value });
        Add(parsed.GetValue(_tree), _tree, value => filter with { Tree = value });
        Add(parsed.GetValue(_worker), _worker, value => filter with { Worker = value });
        Add(parsed.GetValue(_payload), _payload, value => filter with { PayloadContains = value });
        Add(parsed.GetValue(_error), _error, value => filter with { ErrorContains = value });
        Add(parsed.GetValue(_holdsLimit), _holdsLimit, value => filter with { HoldsLimit = value });
        return filter;

        void Add(string? value, Symbol symbol, Func<string, JobFilter> narrow)
        {
            if (value is not null)
                filter = value.Length > 0 ? narrow(value) : throw new UsageException($"{symbol.Name} must not be empty.");
        }
    }

    private async Task<int> ListAsync(ClientCommand run, bool newestFirst, int limit)
    {
        var table = new TextTable("ID", "QUEUE", "TYPE", "CALL", "GROUP", "STATE", "ATTEMPT", "CREATED", "DURATION", "ERROR");
        JobFilter filter = Filter(run.Parsed);
        // During a rolling update, a node of release 1.2.0 would reject these fields.
        string newer = (filter.HoldsGroup ?? filter.HasUnreadMessages) is true ? ",holdsGroup,unreadMessages" : "";
        string fields = run.IsJson ? "" : $"&fields={ShownFields}{newer}";
        string path =
            $"v1/jobs?limit={Math.Clamp(limit + 1L, 1, 1000)}{(newestFirst ? "&order=newest" : "")}"
            + $"{fields}{filter.ToQuery()}";
        int shown = 0;
        await foreach (JsonElement job in run.ListAsync(path, "jobs"))
        {
            if (++shown > limit)
                break;
            if (run.IsJson)
                JsonLine.Write(job);
            else
                Add(table, job.Deserialize(ClientJson.Default.JobInfo)!, PreviewOf(job));
        }

        if (!run.IsJson)
            table.Write("No jobs.");
        if (shown > limit)
            Console.Error.WriteLine("raftqueue: more jobs match; use --limit to list more.");
        return ExitCode.Success;
    }

    private static string? PreviewOf(JsonElement job) =>
        job.TryGetProperty("payloadPreview", out JsonElement preview) ? preview.GetString() : null;

    private static string RemarkOn(JobInfo job) =>
        job switch
        {
            { MovedTo: { } there } => $", now in {there.Queue}",
            { Limit: { } limit } => $", held back by {limit}",
            { State: JobState.Blocked, Reason: "predecessor" } => ", after an earlier version",
            { HoldsGroup: true } => ", holds its group",
            { UnreadMessages: > 0 and var count } => $", {Words.Count(count, "unread message")}",
            _ => "",
        };

    private static void Add(TextTable table, JobInfo job, string? preview)
    {
        (string? name, string? call) = HangfireJobs.Describe(job, preview);
        table.Add(
            job.Id,
            job.Queue,
            job.Type ?? "",
            (name ?? call ?? "").ReplaceLineEndings(" "),
            job.Group ?? "",
            new Cell(JobCommand.StateName(job.State) + RemarkOn(job), JobCommand.Color(job.State)),
            HangfireJobs.AttemptOfLimit(job),
            Durations.Approximate(DateTimeOffset.UtcNow - job.CreatedAt) + " ago",
            (job.State == JobState.Leased ? DateTimeOffset.UtcNow : job.FinishedAt) - job.StartedAt is { } duration
            && job is { State: JobState.Leased or JobState.Succeeded } or { Reason: "attempts" or "nacked" }
                ? Durations.Approximate(duration)
                : "",
            JobService.ErrorHeadline.Of(job.Error ?? "")
        );
    }
}
